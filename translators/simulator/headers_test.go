package simulator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestConnectionManagerRewritesHeaders(t *testing.T) {
	t.Parallel()
	edge := &ir.HTTPSettings{UseRemoteAddress: true}
	upgrade := []string{"connection: keep-alive, Upgrade", "upgrade: websocket", "te: gzip"}
	proxies := ir.TrustedProxies{Ranges: "10.0.0.0/8"}
	for name, c := range map[string]struct {
		chain  ir.HTTPChain
		sent   []string
		header string
		want   []string
	}{
		"upgrade keeps connection":    {ir.HTTPChain{}, upgrade, "connection", []string{"keep-alive, Upgrade"}},
		"upgrade keeps its protocol":  {ir.HTTPChain{}, upgrade, "upgrade", []string{"websocket"}},
		"upgrade loses hop-by-hop":    {ir.HTTPChain{}, upgrade, "te", nil},
		"upgrade without its token":   {ir.HTTPChain{}, []string{"connection: close", "upgrade: websocket"}, "upgrade", nil},
		"internal header":             {ir.HTTPChain{}, []string{"x-envoy-retry-on: 5xx"}, "x-envoy-retry-on", nil},
		"edge header at the edge":     {ir.HTTPChain{Settings: edge}, []string{"x-envoy-decorator-operation: a"}, "x-envoy-decorator-operation", nil},
		"edge header behind a proxy":  {ir.HTTPChain{}, []string{"x-envoy-decorator-operation: a"}, "x-envoy-decorator-operation", []string{"a"}},
		"repeated header":             {ir.HTTPChain{Settings: edge}, []string{"x-team: a", "x-team: b"}, "x-team", []string{"a", "b"}},
		"repeated inline header":      {ir.HTTPChain{}, []string{"accept: a", "accept:", "accept: b"}, "accept", []string{"a,b"}},
		"absent inline header":        {ir.HTTPChain{}, nil, "accept", nil},
		"client certificate":          {ir.HTTPChain{}, []string{"x-forwarded-client-cert: a"}, "x-forwarded-client-cert", nil},
		"forwarded certificate":       {ir.HTTPChain{Settings: &ir.HTTPSettings{ForwardClientCertDetails: "ALWAYS_FORWARD_ONLY"}}, []string{"x-forwarded-client-cert: a"}, "x-forwarded-client-cert", []string{"a"}},
		"client at the edge":          {ir.HTTPChain{Settings: edge}, []string{"x-forwarded-for: 192.0.2.1"}, "x-forwarded-for", []string{"192.0.2.1,127.0.0.1"}},
		"client behind a proxy":       {ir.HTTPChain{}, []string{"x-forwarded-for: 192.0.2.1"}, "x-forwarded-for", []string{"192.0.2.1"}},
		"trusted proxies":             {ir.HTTPChain{TrustedProxies: proxies}, []string{"x-forwarded-for: 192.0.2.1"}, "x-forwarded-for", []string{"192.0.2.1,127.0.0.1"}},
		"header of trusted proxies":   {ir.HTTPChain{TrustedProxies: ir.TrustedProxies{Ranges: proxies.Ranges, Header: "x-real-ip"}}, []string{"x-forwarded-for: 192.0.2.1", "x-real-ip: 192.0.2.2"}, "x-forwarded-for", []string{"192.0.2.2,127.0.0.1"}},
		"forwarded port":              {ir.HTTPChain{ForwardedPort: 443}, []string{"x-forwarded-port: 1"}, "x-forwarded-port", []string{"443"}},
		"no forwarded port":           {ir.HTTPChain{}, nil, "x-forwarded-port", nil},
		"absent scheme":               {ir.HTTPChain{}, nil, "x-forwarded-proto", []string{"http"}},
		"scheme at the edge":          {ir.HTTPChain{Settings: edge}, []string{"x-forwarded-proto: https"}, ":scheme", []string{"http"}},
		"scheme behind a proxy":       {ir.HTTPChain{}, []string{"x-forwarded-proto: HTTPS"}, ":scheme", []string{"https"}},
		"unknown scheme":              {ir.HTTPChain{}, []string{"x-forwarded-proto: ftp"}, ":scheme", []string{"http"}},
		"TLS ends at a load balancer": {ir.HTTPChain{TLSTerminated: true}, []string{"x-forwarded-proto: http"}, "x-forwarded-proto", []string{"https"}},
		"request ID behind a proxy":   {ir.HTTPChain{}, []string{"x-request-id: a"}, "x-request-id", []string{"a"}},
		"label replaces the client's": {ir.HTTPChain{Label: "one"}, []string{ir.LabelHeader + ": two"}, ir.LabelHeader, []string{"one"}},
		"no label":                    {ir.HTTPChain{}, nil, ir.LabelHeader, nil},
		"dropped underscore":          {ir.HTTPChain{Settings: &ir.HTTPSettings{HeadersWithUnderscoresAction: "DROP_HEADER"}}, []string{"a_b: c"}, "a_b", nil},
		"hyphen is not dropped":       {ir.HTTPChain{Settings: &ir.HTTPSettings{HeadersWithUnderscoresAction: "DROP_HEADER"}}, []string{"a-b: c"}, "a-b", []string{"c"}},
	} {
		testenv.Equal(t, name, received(t, &c.chain, "http://a.test/", c.sent...).header(c.header), c.want)
	}
	testenv.Equal(t, "TLS", received(t, &ir.HTTPChain{}, "https://a.test/").scheme, "https")
	testenv.Equal(t, "clear text before a TLS proxy", received(t, &ir.HTTPChain{}, "https://a.test/", "x-forwarded-proto: http").scheme, "http")

	x, _, _ := receive(&ir.HTTPChain{Settings: edge}, &ir.Listener{}, Request{Host: "a.test", Path: "/", Client: "192.0.2.7"})
	testenv.Equal(t, "given client", x.first("x-forwarded-for"), "192.0.2.7")
}

func TestConnectionManagerNormalizesOrRejectsTheTarget(t *testing.T) {
	t.Parallel()
	reject := ir.HTTPChain{Settings: &ir.HTTPSettings{RejectEscapedSlashes: true}}
	redirect := ir.HTTPChain{Settings: &ir.HTTPSettings{RedirectEscapedSlashes: true}}
	strip := ir.HTTPChain{Settings: &ir.HTTPSettings{StripMatchingHostPort: true}}
	for name, c := range map[string]struct {
		chain                           ir.HTTPChain
		method, host, path, contentType string
		want                            string
	}{
		"no host":                {ir.HTTPChain{}, "GET", "", "/", "", "400"},
		"fragment":               {ir.HTTPChain{}, "GET", "a", "/#b", "", "400"},
		"relative path":          {ir.HTTPChain{}, "GET", "a", "b", "", "404"},
		"NUL":                    {ir.HTTPChain{}, "GET", "a", "/%00", "", "400"},
		"defaults":               {ir.HTTPChain{}, "GET", "a.:80", "//b%2Fc", "", "a.:80//b%2Fc"},
		"escaped slash":          {reject, "GET", "a", "/b%2Fc", "", "400"},
		"escaped backslash":      {reject, "GET", "a", "/b%5Cc", "", "400"},
		"redirected slash":       {redirect, "GET", "a", "/b%2Fc?d", "application/grpc-web", "307 /b/c?d"},
		"gRPC has no redirect":   {redirect, "POST", "a", "/b%2Fc", "application/grpc", "400"},
		"gRPC with a subtype":    {redirect, "POST", "a", "/b%2Fc", "application/grpc+proto", "400"},
		"matching port":          {strip, "GET", "a:80", "/", "", "a/"},
		"CONNECT keeps its port": {strip, "CONNECT", "a:80", "", "", "a:80"},
		"trailing dot":           {ir.HTTPChain{StripTrailingHostDot: true}, "GET", "a.:80", "/", "", "a:80/"},
		"health path":            {ir.HTTPChain{HealthPath: "/up"}, "GET", "a", "/up", "", "200"},
		"below the health path":  {ir.HTTPChain{HealthPath: "/up"}, "GET", "a", "/up/b", "", "a/up/b"},
		"hidden dot":             {ir.HTTPChain{}, "GET", "a", "/b/.;/c", "", "403"},
		"empty port":             {ir.HTTPChain{}, "GET", "a:", "/", "", "403"},
		"port with letters":      {ir.HTTPChain{}, "GET", "a:8x", "/", "", "403"},
		"IPv6 literal":           {ir.HTTPChain{}, "GET", "[::1]", "/", "", "[::1]/"},
	} {
		p := routeProgram(forwardTo("web", prefixMatch("/")))
		c.chain.RouteConfig = "r"
		p.Listeners[0].Chains[0].HTTP = &c.chain
		trace := Simulate(p, Request{Method: c.method, Host: c.host, Path: c.path, Port: 80, Headers: []Header{{"content-type", c.contentType}}})
		got := trace.Host + trace.Path
		if o := trace.Outcomes[0]; o.Kind == Intercepted {
			got = strings.TrimSpace(fmt.Sprint(o.Status, " ", o.Location))
		}
		testenv.Equal(t, name, got, c.want)
	}
}

func TestClientOmitsOnlyTheDefaultPortOfTheScheme(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"http://a:80/": "a", "http://a:443/": "a:443", "http://a:81/": "a:81", "https://a:443/": "a", "https://a:80/": "a:80",
	} {
		testenv.Equal(t, url, requestFor(t, url).Host, want)
	}
}

func TestRequestThatNoClientCanSendIsRejected(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ url, header, want string }{
		"port 0":           {"http://a:0/", "a: b", `URL "http://a:0/": port 0 must be from 1 to 65535`},
		"port with letter": {"http://a:b/", "a: b", `URL "http://a:b/": invalid port ":b" after host`},
		"DEL":              {"http://a/\x7f", "a: b", `URL "http://a/\x7f": the path has a space or control character at byte 1; write it as %7F`},
		"empty host":       {"http://a/", "Host:", `header "Host:": the host is empty`},
	} {
		_, err := ParseRequest("GET", c.url, []string{c.header})
		testenv.Equal(t, name, fmt.Sprint(err), c.want)
	}
}
