package envoy

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const denyOneClient = `{"addresses": {"deny": [{"prefix": "192.0.2.7", "bits": 32}]}}`

// dialAndSend writes text to a new connection.
func dialAndSend(t *testing.T, port uint32, text string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, text) // Envoy may reject the start of the text.
	return conn
}

// rawGet sends header lines exactly as they are. Each ends in "\n".
func rawGet(t *testing.T, port uint32, target, headers string) *http.Response {
	t.Helper()
	conn := dialAndSend(t, port, strings.ReplaceAll("GET "+target+" HTTP/1.1\nhost: a.test\n"+headers+"\n", "\n", "\r\n"))
	defer conn.Close()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("%.80q %.80q: %v", target, headers, err)
	}
	return response
}

// unusualValues are empty, malformed, and on both sides of Envoy's limits of 20 addresses, 16 KiB for CEL values and 60 KiB of headers.
var unusualValues = []string{
	"", ",", "x", "]:", "\xff", "é", `"`, "%00", "Bearer", "Basic Og==", "::ffff:", "1.2.3.4:5",
	strings.Repeat(",", 30), strings.Repeat("10.0.0.1,", 18) + "::1", strings.Repeat("10.0.0.1,", 19) + "::1", strings.Repeat("10.0.0.1:1,", 2000),
	"\xff" + strings.Repeat(",x", 30), strings.Repeat("x", 17<<10), strings.Repeat("x", 59<<10), strings.Repeat("x", 61<<10),
}

// unusualHeaders returns each unusual value, and repetitions on both sides of Envoy's limit of 100 headers.
func unusualHeaders(start string) (list []string) {
	for _, value := range unusualValues {
		list = append(list, start+value+"\n")
	}
	for _, n := range []int{2, 25, 96, 101} {
		list = append(list, strings.Repeat(start+"x\n", n), strings.Repeat(start+"\n", n))
	}
	return list
}

func TestForwardedForCannotHideTheClient(t *testing.T) {
	t.Parallel()
	chains := []ir.HTTPChain{
		{TrustedProxies: ir.TrustedProxies{Ranges: "127.0.0.0/8"}},
		{TrustedProxies: ir.TrustedProxies{Ranges: "127.0.0.0/8", Header: "x-real-ip"}},
		{TrustedHops: 1, Settings: &ir.HTTPSettings{UseRemoteAddress: true}},
		{Settings: &ir.HTTPSettings{}},
		{TrustedProxies: ir.TrustedProxies{Ranges: "10.0.0.0/8"}},
	}
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		prog, free := featureProgram(featureRoute(t, "deny", denyOneClient)), ports(t, len(chains))
		for i, c := range chains {
			c.StatPrefix, c.RouteConfig = "http", "clear"
			prog.Listeners = append(prog.Listeners, &ir.Listener{Name: fmt.Sprint("l", i), Address: "127.0.0.1", Port: free[i], Chains: []*ir.FilterChain{{Name: "clear", HTTP: &c}}})
		}
		serveFeatures(t, binary, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
		from := func(client string) string { return "x-forwarded-for: " + client + "\nx-real-ip: " + client + "\n" }
		earlier := func(n int) string { return strings.Repeat("x-forwarded-for: 10.0.0.1\n", n) }
		for i, port := range free[:4] {
			for _, client := range []string{"192.0.2.7", "192.0.2.7:5555", "::ffff:192.0.2.7"} {
				for _, sent := range unusualHeaders("x-forwarded-for: ") {
					if got := rawGet(t, port, "/deny", sent+from(client)).StatusCode; got/100 != 4 {
						t.Errorf("chain %d, %s after %.40q (%d bytes): %d", i, client, sent, len(sent), got)
					}
				}
			}
			for _, harmless := range []string{"", from("192.0.2.8:1"), "x-forwarded-for: é\n" + from("192.0.2.8"), earlier(19) + from("192.0.2.8"), strings.Repeat(from("127.0.0.2"), 20)} {
				if got := rawGet(t, port, "/deny", harmless).StatusCode; got != 200 {
					t.Errorf("chain %d, %q: %d, want 200", i, harmless, got)
				}
			}
		}
		for i, port := range free[1:] {
			if got := rawGet(t, port, "/deny", earlier(30)+from("192.0.2.8")).StatusCode; got != 200 {
				t.Errorf("chain %d knows the client despite a long header, but responds with %d", i+1, got)
			}
		}
	})
}

func TestUnusualRequestsPassNoGuard(t *testing.T) {
	t.Parallel()
	const (
		sources = `"from": [{"header": "authorization"%s}, {"query": "k"}, {"cookie": "k"}]`
		keys    = `"jwksSecret": {"name": "jwks", "key": "k"}`
		server  = `{"cluster": "a", "url": "http://auth.test/check"}`
		hourly  = `{"localRateLimit": {"requests": 1, "intervalMillis": 3600000, %s}}`
	)
	guards := []struct{ name, feature, valid string }{
		{"key", `{"apiKey": {"keys": {"name": "keys"}, "clientHeader": "x-user-id", ` + fmt.Sprintf(sources, "") + `}}`, "cookie: k=" + secretKey},
		{"jwt", `{"jwt": {"providers": [{` + keys + `, ` + fmt.Sprintf(sources, `, "prefix": "Bearer "`) + `}]}}`, bearer(`{}`)},
		{"basic", `{"basicAuth": {"users": {"name": "users", "key": "k"}}}`, "authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))},
		{"external", `{"externalAuth": {"service": ` + server + `, "requestHeaders": ["x-status", "cookie"]}}`, "x-status: 200"},
		{"fail-open", `{"externalAuth": {"service": ` + server + `, "requestHeaders": ["x-status", "cookie"], "failOpen": true}}`, "x-status: 200"},
		{"subrequest", `{"externalAuth": {"service": ` + server + `, "subrequest": true}}`, "x-status: 200"},
		{"login", `{"oidc": {"authorizationUrl": "https://id.test/a", "token": ` + server + `, "clientId": "c", "clientSecret": {"name": "jwks", "key": "k"},
			"bearer": [{` + keys + `}]}}`, bearer(`{}`)},
		{"limit", fmt.Sprintf(hourly, `"perClientAddress": true`), "x-first: takes the token"},
	}
	headers := slices.Concat(unusualHeaders("authorization: "), unusualHeaders("authorization: Bearer "), unusualHeaders("cookie: k="),
		[]string{"cookie: " + strings.Repeat("k=x; ", 2000) + "\n", "connection: authorization, cookie\n"})
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		routes := []*ir.Route{featureRoute(t, "per-header", fmt.Sprintf(hourly, `"perHeader": "x-id"`))}
		for _, g := range guards {
			routes = append(routes, featureRoute(t, g.name, g.feature))
		}
		prog := featureProgram(routes...)
		port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return NewEmitter(Options{Version: version}).Emit(prog).Resources })
		expectRejected := func(target, sent string) {
			if got := rawGet(t, port, target, sent).StatusCode; got == 200 {
				t.Errorf("%.40q with %.40q (%d bytes) passes", target, sent, len(target+sent))
			}
		}
		for _, g := range guards {
			if got := rawGet(t, port, "/"+g.name, g.valid+"\n").StatusCode; got != 200 {
				t.Errorf("%s responds to a valid request with %d", g.name, got)
			}
			for _, sent := range headers {
				expectRejected("/"+g.name, sent)
			}
			for _, value := range unusualValues {
				expectRejected("/"+g.name+"?k="+value, "")
			}
			expectRejected("/"+g.name+"?"+strings.Repeat("k=x&", 2000), "")
		}
		for _, sent := range unusualHeaders("x-id: ") {
			rawGet(t, port, "/per-header", sent) // takes the token
			expectRejected("/per-header", sent)
		}
		forged := strings.Repeat("x-user-id: root\nx_user-id: root\nx-user_id: root\nX_User_Id: root\n", 20)
		if got := rawGet(t, port, "/key", forged+guards[0].valid+"\n"); got.StatusCode != 200 || strings.Contains(fmt.Sprint(got.Header), "root") {
			t.Errorf("with the client's identity headers: %d %v", got.StatusCode, got.Header)
		}
	})
}

func TestIdentityHeaderPatternClosesItsRoute(t *testing.T) {
	t.Parallel()
	const guard = `{"externalAuth": {"service": {"cluster": "a"}, "responseHeaders": [%q]}}`
	prog := featureProgram(featureRoute(t, "pattern", fmt.Sprintf(guard, "x-user-*")), featureRoute(t, "exact", fmt.Sprintf(guard, "x-user.id")))
	if got := closedRoutes(t, NewEmitter(Options{}).Emit(prog).Resources[ir.TypeRouteConfig][0]); got != "pattern" {
		t.Errorf("closed routes: %q", got)
	}
}

// greetingServer sends "hello" to each connection before it reads anything, and counts the connections.
func greetingServer(t *testing.T) (port uint32, connections *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	connections = new(atomic.Int32)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			_, _ = io.WriteString(conn, "hello")
			conn.Close()
		}
	}()
	return uint32(l.Addr().(*net.TCPAddr).Port), connections
}

func TestRejectedConnectionsNeverReachTheBackend(t *testing.T) {
	t.Parallel()
	const office = `{"addresses": {"allow": [{"prefix": "192.0.2.0", "bits": 24}, {"prefix": "2001:db8::", "bits": 32}]}}`
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		backend, connections := greetingServer(t)
		prog := withServerNames(featureProgram(), "db.test", "web.test", "*.test")
		prog.Clusters = append(prog.Clusters, &ir.Cluster{Name: "db", Discovery: ir.DiscoveryStatic, Host: "127.0.0.1", Port: backend, ConnectTimeoutMillis: 60_000})
		proxy := &ir.TCPChain{StatPrefix: "tcp", Clusters: []ir.WeightedCluster{{Cluster: "db", Weight: 1}}, Features: featureRoute(t, "", office+","+denyOneClient).Features}
		secure := prog.Listeners[0]
		secure.ProxyProtocol, secure.Chains[0].HTTP, secure.Chains[0].TCP = true, nil, proxy
		// Rejected clients must not fall through to this open chain.
		secure.Chains[2].HTTP, secure.Chains[2].TCP = nil, &ir.TCPChain{StatPrefix: "tcp", Clusters: proxy.Clusters}
		plain := &ir.Listener{Name: "tcp", Address: "127.0.0.1", Port: ports(t, 1)[0], ProxyProtocol: true, Chains: []*ir.FilterChain{{Name: "tcp", TCP: proxy}}}
		prog.Listeners = append(prog.Listeners, plain)
		config := staticFeatures(t, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
		runBinary(t, binary, config, prog.Bootstrap.ReadyPort)
		for _, c := range []struct{ addresses, want string }{
			{"TCP4 198.51.100.1 127.0.0.1", ""}, {"TCP4 192.0.2.7 127.0.0.1", ""}, {"TCP6 2001:db9::1 ::1", ""},
			{"TCP4 192.0.2.8 127.0.0.1", "hello"}, {"TCP6 2001:db8::1 ::1", "hello"},
		} {
			for _, l := range prog.Listeners {
				conn := dialAndSend(t, l.Port, "PROXY "+c.addresses+" 1 2\r\n")
				if l == secure {
					conn = tls.Client(conn, &tls.Config{ServerName: "db.test", InsecureSkipVerify: true})
				}
				if got, err := io.ReadAll(conn); string(got) != c.want || os.IsTimeout(err) {
					t.Errorf("%s, %s: got %q, %v; want %q", l.Name, c.addresses, got, err, c.want)
				}
				conn.Close()
			}
		}
		if got := connections.Load(); got != 4 {
			t.Errorf("the backend got %d connections, want 4", got)
		}
	})
}

func TestAddressListOfPassthroughOnAnHTTPSPort(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		backend := httptest.NewTLSServer(http.NotFoundHandler())
		t.Cleanup(backend.Close)
		prog := withServerNames(featureProgram(), "db.test", "*.test")
		port := uint32(backend.Listener.Addr().(*net.TCPAddr).Port)
		prog.Clusters = append(prog.Clusters, &ir.Cluster{Name: "db", Discovery: ir.DiscoveryStatic, Host: "127.0.0.1", Port: port, ConnectTimeoutMillis: 60_000})
		l := prog.Listeners[0]
		l.ProxyProtocol = true
		l.Chains[0] = &ir.FilterChain{Name: "tcp/db.test", Match: ir.ChainMatch{ServerNames: []string{"db.test"}, Transport: "tls"},
			TCP: &ir.TCPChain{StatPrefix: "tcp", Clusters: []ir.WeightedCluster{{Cluster: "db", Weight: 1}}, Features: featureRoute(t, "", denyOneClient).Features}}
		config := staticFeatures(t, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
		runBinary(t, binary, config, prog.Bootstrap.ReadyPort)
		for client, allowed := range map[string]bool{"192.0.2.7": false, "192.0.2.8": true} {
			conn := tls.Client(dialAndSend(t, l.Port, "PROXY TCP4 "+client+" 127.0.0.1 1 2\r\n"), &tls.Config{ServerName: "db.test", InsecureSkipVerify: true})
			if err := conn.Handshake(); (err == nil) != allowed {
				t.Errorf("%s: handshake error = %v", client, err)
			}
			conn.Close()
		}
	})
}
