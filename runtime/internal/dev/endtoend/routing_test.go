package endtoend

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func gatewayAPIObject(kind, name, spec string) string {
	return strings.Replace(object(kind, name, spec), "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1", 1)
}

func publicGateway(listeners string) string {
	return join("apiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {name: chancery}\nspec: {controllerName: chancery.dev/gateway-controller}\n",
		gatewayAPIObject("Gateway", "public", "gatewayClassName: chancery, listeners: ["+listeners+"]"))
}

func publicRoute(kind, name, rule string) string {
	return gatewayAPIObject(kind, name, "parentRefs: [{name: public}], rules: [{"+rule+"}]")
}

// expectShares draws n samples. It allows six standard deviations, so a correct split fails about once in 10^8 runs.
func expectShares(t *testing.T, n int, want map[string]float64, sample func() string) {
	t.Helper()
	counts := map[string]int{}
	for range n {
		counts[sample()]++
	}
	for name, share := range want {
		if mean := float64(n) * share; math.Abs(float64(counts[name])-mean) > 6*math.Sqrt(mean*(1-share)) {
			t.Errorf("%q should get about %.0f of %d: %v", name, mean, n, counts)
		}
	}
}

func TestBackendSelectionOnEnvoy(t *testing.T) {
	t.Parallel()
	ports := porttest.Free(t, 2)
	header := func(change string) string {
		return "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {" + change + "}}]"
	}
	docs := []string{
		object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", ports[0])),
		object("Mapping", "checked", "hostname: '*', prefix: /checked, service: moving, resolver: endpoint, health_checks: [{interval: 1s, timeout: 60s, health_check: {http: {path: /}}}]"),
		publicGateway(fmt.Sprintf("{name: http, port: %d, protocol: HTTP}", ports[1])),
		publicRoute("HTTPRoute", "split", "backendRefs: [{name: b0, port: 80, weight: 500000}, {name: b1, port: 80, weight: 500000}, {name: missing, port: 80, weight: 1000000}]"),
		publicRoute("HTTPRoute", "headers", "matches: [{path: {value: /headers}}], "+header("set: [{name: a, value: rule}, {name: b, value: rule}], add: [{name: c, value: rule}]")+
			", backendRefs: [{name: b0, port: 80, "+header("remove: [a], add: [{name: b, value: backend}], set: [{name: C, value: backend}]")+"}]"),
	}
	var backends []*backend
	equal := map[string]float64{}
	for i := range 6 {
		b := newBackend(t, fmt.Sprint("b", i), nil)
		backends, equal[b.name] = append(backends, b), 1.0/6
		docs = append(docs, service(b.name, b), object("Mapping", b.name, fmt.Sprintf("hostname: '*', prefix: /, service: '127.0.0.1:%d'", b.port)))
	}
	g := start(t, map[string]string{"all.yaml": join(docs...), "moving.yaml": service("moving", backends[0])})
	get := func(t *testing.T, port int, path string) echo {
		got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", port, path), "a.test", nil)
		if err != nil {
			t.Fatal(err)
		}
		return got.echo
	}
	t.Run("splits", func(t *testing.T) {
		expectShares(t, 600, equal, func() string { return get(t, ports[0], "/").Backend })
		expectShares(t, 400, map[string]float64{"b0": 0.25, "b1": 0.25, "": 0.5}, func() string { return get(t, ports[1], "/").Backend })
	})
	t.Run("backend filters run last", func(t *testing.T) {
		h := get(t, ports[1], "/headers").Header
		if got := fmt.Sprint(h["A"], h["B"], h["C"]); got != "[] [rule backend] [backend]" {
			t.Errorf("headers a, b, c: %s", got)
		}
	})
	t.Run("a healthy endpoint is removed", func(t *testing.T) {
		testenv.Eventually(t, "the first endpoint", func() bool { return get(t, ports[0], "/checked").Backend == "b0" })
		g.write("moving.yaml", service("moving", backends[1]))
		streak := 0
		testenv.Eventually(t, "only the second endpoint", func() bool {
			if streak++; get(t, ports[0], "/checked").Backend != "b1" {
				streak = 0
			}
			return streak == 30
		})
	})
}

func rsaSecret(name string, hosts ...string) string {
	cert, key := testenv.Certificate{Names: hosts, RSA: true}.Issue()
	return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: app}\ntype: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}\n", name, cert, key)
}

func TestOwnIngressClassOnEnvoy(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	address := fmt.Sprintf("127.0.0.1:%d", port)
	rule := func(host, path, service string) string {
		return fmt.Sprintf("rules: [{host: %s, http: {paths: [%s]}}]", host, toService(path, "Prefix", service, "number: 80"))
	}
	const challenge = "/.well-known/acme-challenge/token"
	// A Go client can only ask for a key type by cipher suite, and Envoy only looks at that if it does not offer TLS 1.3.
	var contexts []string
	for _, host := range []string{"one-0-0", "one-0-1", "one-1-0", "two-0-0"} {
		contexts = append(contexts, object("TLSContext", host+"-context", "max_tls_version: v1.2"))
	}
	g := start(t, map[string]string{"contexts.yaml": join(contexts...), "all.yaml": join(
		object("Listener", "both", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "any", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
		object("Host", "pending", "hostname: pending.test, tlsSecret: {name: missing}"),
		"apiVersion: getambassador.io/v3alpha1\nkind: Module\nmetadata: {name: ambassador, namespace: default}\nspec: {config: {resolver: endpoint, cluster_request_timeout_ms: 60000}}\n",
		"apiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: ambassador}\nspec: {controller: chancery.dev/ingress-controller}\n",
		service("web", newBackend(t, "web", nil)), service("solver", newBackend(t, "solver", nil)),
		newTestCA(t).secret("ecdsa", "one.test", "two.test"), rsaSecret("rsa", "one.test", "two.test"),
		ingress("one", "tls: [{hosts: [one.test, two.test], secretName: ecdsa}, {hosts: [one.test], secretName: rsa}], "+rule("one.test", "/api", "web")),
		ingress("two", "tls: [{hosts: [two.test], secretName: rsa}], "+rule("clear.test", "/", "web")),
		ingress("solver", rule("pending.test", challenge, "solver")),
		ingress("late", "tls: [{hosts: [late.test], secretName: missing}], "+rule("late.test", "/", "web")),
		ingress("late-solver", rule("late.test", challenge, "solver")),
	), "admin.yaml": ingress("admin", rule("clear.test", "/admin", "web"))})

	for _, c := range []struct{ scheme, host, path, backend string }{
		{"https", "one.test", "/api/users", "web"}, {"http", "clear.test", "/admin/x", "web"},
		{"http", "pending.test", challenge, "solver"}, {"http", "late.test", challenge, "solver"},
	} {
		for _, host := range []string{c.host, c.host + ":1234"} {
			got, err := sendRequest(t, "GET", c.scheme+"://"+address+c.path, host, &tls.Config{ServerName: c.host, InsecureSkipVerify: true})
			if e := got.echo; err != nil || e.Backend != c.backend || e.Path != c.path || e.Host != host {
				t.Errorf("%s%s: status %d, %+v, %v", host, c.path, got.status, e, err)
			}
		}
	}
	for _, host := range []string{"one.test", "two.test"} {
		for _, suite := range []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256} {
			conn, err := tls.Dial("tcp", address, &tls.Config{ServerName: host, InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}, NextProtos: []string{"h2"}})
			if err != nil {
				t.Fatalf("%s, %s: %v", host, tls.CipherSuiteName(suite), err)
			}
			if got := conn.ConnectionState().NegotiatedProtocol; got != "h2" {
				t.Errorf("%s: ALPN %q", host, got)
			}
			conn.Close()
		}
	}
	var record tls.RecordHeaderError
	if _, err := sendRequest(t, "GET", "https://"+address, "unknown.test", nil); !errors.As(err, &record) || string(record.RecordHeader[:]) != "HTTP/" {
		t.Errorf("unknown server name: got %v, want an HTTP response", err)
	}

	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(conn, "GET /api HTTP/1.1\r\nHost: one.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	if line, err := io.ReadAll(io.LimitReader(conn, 12)); string(line) != "HTTP/1.1 101" {
		t.Errorf("WebSocket: %q, %v", line, err)
	}
	conn.Close()

	// An edit that adds a guard must not keep the open previous version.
	g.write("admin.yaml", ingress("admin, annotations: {nginx.ingress.kubernetes.io/auth-type: basic}", rule("clear.test", "/admin", "web")))
	testenv.Eventually(t, "503 on the guarded path", func() bool {
		got, _ := sendRequest(t, "GET", "http://"+address+"/admin", "clear.test:80", nil)
		return got.status == http.StatusServiceUnavailable
	})
	if got, err := sendRequest(t, "GET", "http://"+address+"/shop", "clear.test", nil); got.status != http.StatusOK {
		t.Errorf("the other Ingress: %d, %v", got.status, err)
	}
}

// udpService starts a backend that replies with its name followed by the datagram, and returns its Service.
func udpService(t *testing.T, name string) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		buffer := make([]byte, 1<<16)
		for {
			n, from, err := conn.ReadFrom(buffer)
			if err != nil {
				return
			}
			conn.WriteTo(slices.Concat([]byte(name), buffer[:n]), from)
		}
	}()
	return strings.ReplaceAll(service(name, &backend{port: conn.LocalAddr().(*net.UDPAddr).Port}), "[{name: web,", "[{name: tcp, port: 80}, {name: udp, protocol: UDP,")
}

func TestUDPRouteOnEnvoy(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	g := start(t, map[string]string{
		"all.yaml": join(publicGateway(fmt.Sprintf("{name: udp, port: %[1]d, protocol: UDP}, {name: http, port: %[1]d, protocol: HTTP}", port)),
			udpService(t, "a"), udpService(t, "b"), udpService(t, "c")),
		"route.yaml": publicRoute("UDPRoute", "r", "backendRefs: [{name: a, port: 80, weight: 80}, {name: b, port: 80, weight: 20}, {name: c, port: 80, weight: 0}]"),
	})
	payload := strings.Repeat(".", 4000)
	exchange := func(wait time.Duration) string {
		conn, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(wait))
		fmt.Fprint(conn, payload)
		reply := make([]byte, 2*len(payload))
		n, _ := conn.Read(reply)
		return strings.TrimSuffix(string(reply[:n]), payload)
	}
	for _, name := range []string{"a", "b"} {
		testenv.Eventually(t, "a reply from "+name, func() bool { return exchange(time.Second) == name })
	}
	expectShares(t, 300, map[string]float64{"a": 0.8, "b": 0.2, "c": 0}, func() string { return exchange(5 * time.Second) })
	if got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "a.test", nil); got.status != http.StatusNotFound {
		t.Errorf("HTTP on the same port: %d, %v", got.status, err)
	}

	g.write("route.yaml", publicRoute("UDPRoute", "r", "backendRefs: [{name: c, port: 80}]"))
	streak := 0
	testenv.Eventually(t, "only the new backend", func() bool {
		if streak++; exchange(time.Second) != "c" {
			streak = 0
		}
		return streak == 20
	})
	g.write("route.yaml", publicRoute("UDPRoute", "r", "backendRefs: [{name: missing, port: 80}]"))
	testenv.Eventually(t, "dropped datagrams", func() bool { return exchange(300*time.Millisecond) == "" })
}
