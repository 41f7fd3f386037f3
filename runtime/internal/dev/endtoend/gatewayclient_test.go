package endtoend

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// gatewayWithSettings returns a Gateway, its client settings and a route for NAME.test.
func gatewayWithSettings(name string, port int, protocol, settings string) string {
	return join(fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: app}, data: {client.yaml: '{%s}'}}\n", name, settings),
		v1Object("Gateway", name, fmt.Sprintf("gatewayClassName: ours, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: %s}}, "+
			"listeners: [{name: l, hostname: %[1]s.test, port: %d, protocol: %s}]", name, port, protocol)),
		v1Object("HTTPRoute", name, "parentRefs: [{name: "+name+"}], rules: [{"+toWeb+"}]"))
}

func TestClientSettingsErrors(t *testing.T) {
	base := shop(t).with("auth", "")
	for _, broken := range []string{"trustedHop: 1", "trustedHops: -1", "minTLSVersion: v1.3", "maxTLSVersion: 1.1",
		"clientAddressHeader: x-real-ip", "trustedProxies: [0.0.0.0/0]", "trustedProxies: [10.0.0.1], trustedHops: 1", "["} {
		running, fresh := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
		running.serve(base.with("a", gatewayWithSettings("a", 8081, "HTTP", "stripTrailingHostDot: true")).load(t))
		s := base.with("a", gatewayWithSettings("a", 8081, "HTTP", "stripTrailingHostDot: true, "+broken)).load(t)
		running.expectTreatment(running.serve(s), "a.test.:8081/", "")
		if !running.reports("CH-GATEWAY-021") {
			t.Errorf("%s is not reported", broken)
		}
		fresh.expectTreatment(fresh.serve(s), "a.test:8081/", "")
	}
	plane := newControlPlane(t, "", nil)
	shared := join(gatewayWithSettings("a", 8081, "HTTP", ""), gatewayWithSettings("b", 8081, "HTTP", "trustedHops: 1"), gatewayWithSettings("c", 8081, "HTTP", ""))
	plane.expectTreatment(plane.serve(base.with("shared", shared).load(t)), "a.test:8081/ c.test:8081/", "", "b.test:8081/", "404")
}

// rawStatus sends a request after a preface, over TLS unless the version is 0. It returns 0 if there is no response.
func rawStatus(port int, preface string, version uint16, host, headers string) int {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return 0
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	if fmt.Fprint(conn, preface); version != 0 {
		conn = tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true, MaxVersion: version})
	}
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n%s\r\n", host, headers)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

func TestGatewayFieldsOnEnvoy(t *testing.T) {
	t.Parallel()
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("X-User", "ada"); r.Header.Get("X-Token") != "good" || !strings.HasPrefix(r.URL.Path, "/check/auth") {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer auth.Close()
	ports := porttest.Free(t, 3)
	proxied, hops, plain := ports[0], ports[1], ports[2]
	_, secondEndpoint, _ := strings.Cut(strings.Replace(service("web", newBackend(t, "two", nil)), "web-1", "web-2", 1), "---\n")
	rule := func(path, fields string) string {
		return "{matches: [{path: {value: " + path + "}}], " + fields + "}, "
	}
	filter := func(service, fields string) string {
		return "filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: " + service + ", port: 80}, http: {path: /check, allowedHeaders: [X-Token]" + fields + "}}}]"
	}
	start(t, map[string]string{"all.yaml": join(v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller"), newTestCA(t).secret("cert", "proxied.test"),
		service("web", newBackend(t, "one", nil)), secondEndpoint, service("auth", &backend{port: auth.Listener.Addr().(*net.TCPAddr).Port}),
		gatewayWithSettings("proxied", proxied, "HTTPS, tls: {certificateRefs: [{name: cert}]}", "proxyProtocol: true, minTLSVersion: 1.3"),
		gatewayWithSettings("hops", hops, "HTTP", "trustedHops: 1, stripTrailingHostDot: true"), gatewayWithSettings("plain", plain, "HTTP", ""),
		policyOn("office", "Gateway/proxied Gateway/hops/l HTTPRoute/plain", officeOnly),
		v1Object("HTTPRoute", "fields", "parentRefs: [{name: plain}], rules: ["+
			rule("/auth", filter("auth", ", allowedResponseHeaders: [X-User]")+", "+toWeb)+rule("/auth/backend", "backendRefs: [{name: web, port: 80, "+filter("auth", "")+"}]")+
			rule("/auth/missing", filter("missing", "")+", "+toWeb)+
			rule("/cookie", "sessionPersistence: {absoluteTimeout: 1h, cookieConfig: {lifetimeType: Permanent}}, "+toWeb)+
			rule("/header", "sessionPersistence: {type: Header, sessionName: X-Session}, "+toWeb)+"]"))})

	t.Run("client settings", func(t *testing.T) {
		const office, outside = "PROXY TCP4 192.0.2.1 127.0.0.1 1 2\r\n", "PROXY TCP4 198.51.100.1 127.0.0.1 1 2\r\n"
		const forwarded = "X-Forwarded-For: 192.0.2.1\r\n"
		for _, c := range []struct {
			port          int
			preface       string
			version       uint16
			host, headers string
			want          int
		}{
			{proxied, office, tls.VersionTLS13, "proxied.test", "", 200},
			{proxied, outside, tls.VersionTLS13, "proxied.test", forwarded, 403},
			{proxied, office, tls.VersionTLS12, "proxied.test", "", 0},
			{proxied, "", tls.VersionTLS13, "proxied.test", "", 0},
			{hops, "", 0, "hops.test.", forwarded, 200},
			{hops, "", 0, "hops.test.", "X-Forwarded-For: 192.0.2.1, 198.51.100.1\r\n", 403},
			{plain, "", 0, "plain.test", forwarded, 403},
			{plain, "", 0, "plain.test.", "", 404},
		} {
			testenv.Eventually(t, fmt.Sprintf("%+v", c), func() bool { return rawStatus(c.port, c.preface, c.version, c.host, c.headers) == c.want })
		}
	})
	await := func(t *testing.T, path string, status int, headers ...string) (a answer) {
		testenv.Eventually(t, fmt.Sprint(path, " returns ", status), func() bool {
			a, _ = sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", plain, path), "plain.test", nil, headers...)
			return a.status == status
		})
		return a
	}
	t.Run("ExternalAuth", func(t *testing.T) {
		for _, path := range []string{"/auth", "/auth/backend"} {
			if got := await(t, path, 200, "X-Token", "good", "X-User", "forged").echo.Header.Values("X-User"); fmt.Sprint(got) != "[ada]" {
				t.Errorf("%s: the backend received the users %q", path, got)
			}
			await(t, path, 401, "X-Token", "bad")
		}
		await(t, "/auth/missing", 500, "X-Token", "good")
	})
	t.Run("sessionPersistence", func(t *testing.T) {
		for path, names := range map[string][2]string{"/cookie": {"Set-Cookie", "Cookie"}, "/header": {"X-Session", "X-Session"}} {
			first := await(t, path, 200)
			testenv.Eventually(t, "new sessions reach both endpoints", func() bool { return await(t, path, 200).echo.Backend != first.echo.Backend })
			values := first.header.Values(names[0]) // Envoy's cookie follows the backend cookie.
			session, attributes, _ := strings.Cut(values[len(values)-1], ";")
			if path == "/cookie" && !strings.Contains(attributes, "Max-Age=3600") {
				t.Errorf("the cookie has the attributes %q", attributes)
			}
			for range 10 {
				if got := await(t, path, 200, names[1], session).echo.Backend; got != first.echo.Backend {
					t.Fatalf("%s: the session moved from %s to %s", path, first.echo.Backend, got)
				}
			}
		}
	})
}
