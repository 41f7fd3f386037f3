package envoy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// headersAtBackend sends a request from the source of a PROXY header, and returns the backend's values of the names.
func headersAtBackend(t *testing.T, port uint32, source, path, headers string, names ...string) string {
	t.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "PROXY TCP4 %s 127.0.0.1 4000 80\r\nGET %s HTTP/1.1\r\nhost: a.test\r\n%s\r\n\r\n", source, path, strings.ReplaceAll(headers, "|", "\r\n"))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s from %s: %v, %v", path, source, response, err)
	}
	defer response.Body.Close()
	var values []string
	for _, name := range names {
		values = append(values, response.Header.Get("got-"+name))
	}
	return strings.Join(values, "|")
}

func TestOnlyProxiesSetForwardingHeaders(t *testing.T) {
	const (
		proxy, outsider = "10.0.0.1", "198.51.100.9"
		sent            = "x-forwarded-for: 192.0.2.7|x-forwarded-host: h|x-forwarded-port: 1|x-forwarded-prefix: /p|x-real-ip: r|forwarded: f|" +
			"x-forwarded-proto: http|x-envoy-downstream-service-node: " + proxy
	)
	names := strings.Fields("x-forwarded-for x-forwarded-host x-forwarded-port x-forwarded-prefix x-real-ip forwarded")
	passed := func(peer string) string { return "192.0.2.7," + peer + "|h|1|/p|r|f" }
	// The ranges include the load balancer that sends the PROXY header, which must not make its clients proxies.
	ranges := ir.TrustedProxies{Ranges: "10.0.0.0/24,127.0.0.0/8"}
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		for name, c := range map[string]struct {
			chain                   ir.HTTPChain
			fromProxy, fromOutsider string
		}{
			"no proxy": {ir.HTTPChain{}, proxy + "|||||", outsider + "|||||"},
			"hops":     {ir.HTTPChain{TrustedHops: 1}, passed(proxy), passed(outsider)},
			"ranges":   {ir.HTTPChain{TrustedProxies: ranges}, passed(proxy), outsider + "|||||"},
			"ranges with the listener's host and port": {ir.HTTPChain{TrustedProxies: ranges, ForwardedPort: 81},
				"192.0.2.7," + proxy + "|a.test|1|/p|r|f", outsider + "|a.test|81|||"},
		} {
			t.Run(name, func(t *testing.T) {
				own, nginx := featureRoute(t, "own", ""), featureRoute(t, "nginx", "")
				own.RequestHeaders.Add = []ir.HeaderValue{{Name: "x-forwarded-prefix", Value: "/own"}}
				nginx.RequestHeaders.Add = []ir.HeaderValue{{Name: "x_own", Value: "1"}}
				nginx.DropUnderscores = true
				prog := featureProgram(featureRoute(t, "plain", ""), own, nginx)
				l := prog.Listeners[0]
				base := l.Chains[0].HTTP
				c.chain.RouteConfig, c.chain.StatPrefix, c.chain.Settings = base.RouteConfig, base.StatPrefix, base.Settings
				c.chain.ProtectForwardingHeaders = true
				c.chain.RemoveRequestHeaders = "x-role"
				l.Chains[0].HTTP = &c.chain
				l.ProxyProtocol = true
				port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
				expect := func(source, path, headers, want string, names ...string) {
					t.Helper()
					if got := headersAtBackend(t, port, source, path, headers, names...); got != want {
						t.Errorf("%s from %s: the backend gets %q for %v, want %q", path, source, got, names, want)
					}
				}
				expect(proxy, "/plain", sent, c.fromProxy, names...)
				expect(outsider, "/plain", sent, c.fromOutsider, names...)
				expect(outsider, "/own", sent, "/own", "x-forwarded-prefix")
				expect(proxy, "/plain", "x-role: admin|x_user: u", "|u|", "x-role", "x_user", "x-envoy-downstream-service-node")
				expect(proxy, "/nginx", "x-user: u|x_user: u", "u||1", "x-user", "x_user", "x_own")
			})
		}
	})
}
