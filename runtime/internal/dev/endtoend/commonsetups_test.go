package endtoend

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestTLSTerminatedPortsOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		web := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Forwarded-Proto") != "https" {
				w.WriteHeader(http.StatusTeapot)
			}
		})
		const office, forwarded = "PROXY TCP4 192.0.2.1 127.0.0.1 1 2\r\n", "X-Forwarded-For: 192.0.2.1\r\n"
		cases := []struct {
			name, settings, policy, preface, headers string
			want                                     int
		}{
			{"cookie", "", "sessionPersistence: {cookie: s}", "", "X-Forwarded-Proto: http\r\n", 200},
			{"login", "", oidcField(newOIDCProvider(t)), "", "", 302},
			{"proxy-protocol", "proxyProtocol: true, trustedProxies: [10.0.0.0/24]", officeOnly, office, "", 200},
			{"trusted-peer", "trustedProxies: [127.0.0.1/32]", officeOnly, "", forwarded, 200},
			{"forged-address", "trustedProxies: [10.0.0.0/24]", officeOnly, "", forwarded, 403},
			{"hidden-client", "trustedProxies: [127.0.0.1/32]", "ipDeny: [192.0.2.0/24]", "", strings.Repeat(forwarded, 21), 403},
		}
		ports := porttest.Free(t, len(cases))
		documents := []string{v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller"), service("web", web), guardSecret(guardKey)}
		for i, c := range cases {
			settings := fmt.Sprintf("tlsTerminatedPorts: [%d], %s", ports[i], c.settings)
			documents = append(documents, gatewayWithSettings(c.name, ports[i], "HTTP", settings), policyOn(c.name, "HTTPRoute/"+c.name, c.policy))
		}
		start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		for i, c := range cases {
			testenv.Eventually(t, fmt.Sprint(c.name, " gets ", c.want), func() bool { return rawStatus(ports[i], c.preface, 0, c.name+".test", c.headers) == c.want })
		}
		for i, want := range []struct{ header, text string }{{"Set-Cookie", "Secure"}, {"Location", "redirect_uri=https%3A"}} {
			a, err := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", ports[i]), cases[i].name+".test", nil)
			if got := a.header.Get(want.header); !strings.Contains(got, want.text) {
				t.Errorf("%s is %q, want %q in it; error %v", want.header, got, want.text, err)
			}
		}
	})
}

func TestTrafficSettingsKeepTheirEffect(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		ports := porttest.Free(t, 2)
		var failNext atomic.Bool
		web := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			size, _ := io.Copy(io.Discard, r.Body)
			w.Header().Set("Vary", "Cookie")
			w.Header().Set("X-Size", fmt.Sprint(size))
			if failNext.Swap(false) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		split := func(name string) string {
			return v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /"+name+"}}], backendRefs: [{name: a, port: 80}, {name: b, port: 80}]}]")
		}
		s := guardedSite{t, ports}
		start(t, map[string]string{"all.yaml": join(s.listeners(), service("web", web), service("a", newBackend(t, "a", nil)), service("b", newBackend(t, "b", nil)),
			strings.Replace(patientModule, "config: {", "config: {load_balancer: {policy: ring_hash, cookie: {name: s, ttl: 60s}}, ", 1), split("cookie"),
			split("header"), policyOn("header", "HTTPRoute/header", "loadBalancer: {type: Maglev, header: x-user}"),
			routeOfEachKind("cors", "web"), policyOnEachKind("cors", "cors: {allowOrigins: ['*']}"),
			routeOfEachKind("small", "web"), policyOnEachKind("small", "retry: {codes: [503]}"),
			routeOfEachKind("large", "web"), policyOnEachKind("large", "retry: {codes: [503], maxBodyBytes: 16777216}"))}, args...)
		for _, path := range []string{"/cors", "/small", "/large"} {
			s.await(path, 200)
		}
		for path, header := range map[string]string{"/header": "x-user", "/cookie": "cookie"} {
			t.Run("hash of "+header, func(t *testing.T) {
				s := guardedSite{t, ports}
				for _, name := range []string{"a", "b"} {
					testenv.Eventually(t, "a request without a key reaches "+name, func() bool { return s.get("HTTPRoute", path).echo.Backend == name })
				}
				used := map[string]bool{}
				for user := range 20 {
					backend := func() string { return s.get("HTTPRoute", path, header, fmt.Sprint("s=", user)).echo.Backend }
					first, second := backend(), backend()
					if first != second {
						t.Errorf("user %d moves from %q to %q", user, first, second)
					}
					used[first] = true
				}
				if !used["a"] || !used["b"] {
					t.Errorf("the users reach %v, want a and b", used)
				}
			})
		}
		for _, kind := range routeKinds {
			t.Run(kind+" varies by origin", func(t *testing.T) {
				s := guardedSite{t, ports}
				for path, want := range map[string]string{"/cors": "Cookie,Origin", "/small": "Cookie"} {
					if got := strings.Join(s.send("GET", kind, path, nil, "origin", "https://a.test").Header.Values("Vary"), ","); got != want {
						t.Errorf("%s: Vary is %q, want %q", path, got, want)
					}
				}
			})
			t.Run(kind+" retries an upload", func(t *testing.T) {
				const size = 8 << 20
				for path, want := range map[string]bool{"/large": true, "/small": false} {
					failNext.Store(true)
					r := guardedSite{t, ports}.send("POST", kind, path, bytes.NewReader(make([]byte, size)))
					if retried := r.StatusCode == 200 && r.Header.Get("X-Size") == fmt.Sprint(size); retried != want {
						t.Errorf("%s: got status %d, want a retry: %t", path, r.StatusCode, want)
					}
				}
			})
		}
	})
}

func TestSharedHostKeepsBothGuardsOnEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	route := func(kind, name, match, backend string) string {
		return v1Object(kind, name, fmt.Sprintf("parentRefs: [{name: edge}], rules: [{matches: [{%s}], backendRefs: [{name: %s, port: 80}]}]", match, backend))
	}
	start(t, map[string]string{"all.yaml": join(s.listeners(), service("web", newBackend(t, "web", nil)), service("api", newBackend(t, "api", nil)),
		route("HTTPRoute", "pages", "", "web"), route("HTTPRoute", "admin", "path: {value: /admin}", "web"),
		route("GRPCRoute", "api", "", "api"), route("GRPCRoute", "admin", "method: {service: shop.Admin}", "api"),
		policyOn("office", "HTTPRoute/admin GRPCRoute/admin", officeOnly))})
	for contentType, want := range map[string]string{"text/html": "web", "application/grpc": "api", "application/grpc-web-text+proto": "api"} {
		testenv.Eventually(t, contentType+" reaches "+want, func() bool {
			return s.get("HTTPRoute", "/shop.Orders/List", "content-type", contentType).echo.Backend == want
		})
		for _, path := range []string{"/admin/users", "//admin/users", "/shop.Admin/Delete", "//shop.Admin/Delete"} {
			const permissionDenied = "7"
			if a := s.get("HTTPRoute", path, "content-type", contentType); a.status != 403 && a.header.Get("Grpc-Status") != permissionDenied {
				t.Errorf("%s as %s: got status %d from %q, want a rejection", path, contentType, a.status, a.echo.Backend)
			}
		}
	}
}
