package endtoend

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// getLocal sends a GET request to a loopback port without cleaning the path.
func getLocal(t *testing.T, port int, path string) (status int, body string) {
	t.Helper()
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

func inPlatformNamespace(manifest string) string {
	return strings.ReplaceAll(manifest, "namespace: app", "namespace: default")
}

func clearTextListener(port int) string {
	return inPlatformNamespace(join(
		object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "all", `hostname: "*", requestPolicy: {insecure: {action: Route}}`)))
}

func TestOnlyPlatformRoutesReachControlPorts(t *testing.T) {
	t.Parallel()
	p := porttest.Free(t, 2)
	clear, gatewayPort := p[0], p[1]
	b := newBackend(t, "b", nil)
	mapping := func(name, spec string) string {
		return object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: /%s/, %s`, name, spec))
	}
	g := start(t, map[string]string{"service.yaml": service("moving", b), "base.yaml": join(clearTextListener(clear),
		mapping("moving", "service: moving, resolver: endpoint, connect_timeout_ms: 200"),
		"apiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {name: chancery}\nspec: {controllerName: chancery.dev/gateway-controller}\n",
		fmt.Sprintf("apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {name: g, namespace: app}\nspec: {gatewayClassName: chancery, listeners: [{name: http, port: %d, protocol: HTTP}]}\n", gatewayPort),
		"apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: r, namespace: app}\nspec: {parentRefs: [{name: g}], rules: [{timeouts: {request: 300ms}, backendRefs: [{name: moving, port: 80}]}]}\n",
	)})
	await := func(port int, path string, ok bool) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprintf("%s succeeds: %t", path, ok), func() bool {
			status, _ := getLocal(t, port, path)
			return ok && status == 200 || !ok && (status == 503 || status == 504)
		})
	}
	for port, path := range map[int]string{g.admin: "/server_info", g.health: "/ambassador/v0/check_alive"} {
		// Both the backend and the control plane answer this path with 200, so a failure means a rejected connection.
		g.write("service.yaml", service("moving", b))
		await(clear, "/moving"+path, true)
		await(gatewayPort, path, true)
		g.write("service.yaml", service("moving", &backend{port: port}))
		await(clear, "/moving"+path, false)
		await(gatewayPort, path, false)

		literal := fmt.Sprintf(`service: "127.0.0.1:%d"`, port)
		g.write("literal.yaml", join(mapping("tenant", literal), inPlatformNamespace(mapping("platform", literal))))
		await(clear, "/platform"+path, true)
		testenv.Eventually(t, "the diagnostic", func() bool { return g.diagnosticMessage("CH-ACCESS-001", "Mapping/tenant") != "" })
		if status, _ := getLocal(t, clear, "/tenant"+path); status == 200 {
			t.Errorf("a tenant Mapping reaches %s", path)
		}

		// A platform cluster is marked as soon as a tenant shares it, although its content does not change.
		shared := "service: moving.app, resolver: endpoint, connect_timeout_ms: 250"
		g.write("shared.yaml", inPlatformNamespace(mapping("first", shared)))
		await(clear, "/first"+path, true)
		g.write("shared.yaml", join(inPlatformNamespace(mapping("first", shared)), mapping("second", shared)))
		await(clear, "/second"+path, false)
	}
	await(clear, "/ambassador/v0/check_ready", true)
}

func TestSecretsGoOnlyToTheSupervisedEnvoy(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	ca := newTestCA(t)
	m := startGatewayProcess(t, map[string]string{"secret.yaml": ca.secret("tls", "a.test"), "base.yaml": join(
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "a", "hostname: a.test, tlsSecret: {name: tls}"))})
	untrusted, err := tls.X509KeyPair(ca.issue("chancery-xds"))
	if err != nil {
		t.Fatal(err)
	}
	for name, creds := range map[string]credentials.TransportCredentials{
		"clear text":     insecure.NewCredentials(),
		"no certificate": credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}),
		"another key":    credentials.NewTLS(&tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{untrusted}}),
	} {
		conn, err := grpc.NewClient(fmt.Sprint("127.0.0.1:", m.ads), grpc.WithTransportCredentials(creds))
		if err != nil {
			t.Fatal(err)
		}
		stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, typeURL := range []string{ir.TypeSecret, ir.TypeCluster} { // answered in this order
			if err := stream.Send(&discovery.DiscoveryRequest{TypeUrl: typeURL}); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := stream.Recv(); err != nil || got.TypeUrl != ir.TypeCluster {
			t.Errorf("%s: the first response has type %q (%v), want clusters", name, got.GetTypeUrl(), err)
		}
		conn.Close()
	}
	if _, dump := getLocal(t, m.admin, "/config_dump"); strings.Contains(dump, "PRIVATE KEY") || !strings.Contains(dump, "private_key") {
		t.Error("/config_dump does not redact the xDS credential")
	}

	m.kill()
	m.write("secret.yaml", ca.secret("tls", "renewed.test", "a.test"))
	m.launch()
	m.ready()
	// Shutdown stops Envoy only after it has been adopted.
	testenv.Eventually(t, "Envoy is adopted", func() bool { return strings.Contains(m.logText(), "adopted the Envoy") })
	testenv.Eventually(t, "the adopted Envoy serves the renewed certificate", func() bool {
		got, err := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/", port), "a.test", nil)
		return err == nil && got.cert.Subject.CommonName == "renewed.test"
	})
}

func TestTenantRouteLimits(t *testing.T) {
	t.Setenv("SOME_TOKEN", "hidden")
	t.Setenv("SOME_REGION", "north")
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "b", nil)
	to := fmt.Sprintf(`hostname: "*", service: "127.0.0.1:%d", `, b.port)
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(port),
		inPlatformNamespace(object("Module", "ambassador", "config: {regex_max_size: 10}")),
		object("Mapping", "all", to+`prefix: /, add_request_headers: {x-env: {value: "%ENVIRONMENT(SOME_TOKEN)%,%ENVIRONMENT(SOME_REGION)%"}}`),
		object("Mapping", "first", to+"prefix: /AMBASSADOR/v0/c, case_sensitive: false, precedence: 9"),
		object("Mapping", "invalid", `hostname: "*", prefix: /ambassador/v0/check_r, precedence: 20, service: "a:b"`),
		object("Mapping", "unreadable", to+"prefix: /ambassador/v0/check_re, precedence: 21, timeout_ms: soon"),
		object("Mapping", "exact", to+"prefix: /ambassador/v0/check_ready, prefix_exact: true"),
		inPlatformNamespace(object("Mapping", "alive", to+"prefix: /ambassador/v0/check_alive, rewrite: /platform")),
	)}, "--envoy-environment", "SOME_REGION", "--publish-diagnostics=false")
	for path, want := range map[string]string{
		"/":                            `"-,north"`,
		"/ambassador/v0/check_ready":   "Chancery and Envoy are ready",
		"/ambassador/v0/check_ready?a": "Chancery and Envoy are ready",
		"/ambassador/v0/check_alive":   `"Path":"/platform"`,
		"/ambassador/v0/cart":          `"Path":"/art"`,
		"/ambassador/v0/diag/":         `"Path":"/ambassador/v0/diag/"`,
	} {
		if _, body := getLocal(t, port, path); !strings.Contains(body, want) {
			t.Errorf("%s: got %q, want %q in it", path, body, want)
		}
	}
	if g.diagnosticMessage("CH-ACCESS-002", "Mapping/exact") == "" {
		t.Error("the claim on a probe path is not reported")
	}
	for want, paths := range map[int][]string{
		403: {"/a/..%2fb", "/a/..%5Cb", "/a%2F..%2Fb", "/a/%2e%2E%2fb", "/a%2f.%2e/b", "/a/b%5c..", "/.%2fb", "/a%2f..;x/b", "/a/b;%2f..%2fc", "/a/%ff%0a/..%2fb"},
		200: {"/a%2Fb", "/a%2F.git", "/a/../b", "/a..b%2Fc", "/a?next=/..%2fb", "/a/...%2fb"},
	} {
		for _, path := range paths {
			if status, _ := getLocal(t, port, path); status != want {
				t.Errorf("%s: status %d, want %d", path, status, want)
			}
		}
	}
}

func TestURLCredentialsAreRedacted(t *testing.T) {
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, _, _ := r.BasicAuth(); user != "s3cret" || r.URL.Query().Get("sig") != "s3cret" {
			t.Errorf("the source did not receive the credentials: %s", r.URL)
		}
		http.NotFound(w, r)
	}))
	defer source.Close()
	address := strings.Replace(source.URL, "://", "://s3cret:s3cret@", 1) + "/file?sig=s3cret"
	input := join(
		object("Mapping", "a", fmt.Sprintf(`hostname: "*", prefix: /a/, service: %q`, address)),
		object("Mapping", "b", `hostname: "*", prefix: /b/, service: "user:s3cret@backend"`),
		object("Mapping", "c", `hostname: "*", prefix: /c/, service: "http://backend/?key=s3cret"`),
		fmt.Sprintf("apiVersion: chancery.dev/v1alpha1\nkind: Translator\nmetadata: {name: m, namespace: default}\nspec: {source: {http: {url: %q}}, sha256: %s}\n", address, strings.Repeat("a", 64)))
	for _, args := range [][]string{{"check", "-"}, {"check", "-", "--format", "sarif"}, {"check", "-", "--policies", address}, {"settings", "--policies", address}} {
		var out bytes.Buffer
		args = append(append([]string{"chancery"}, args...), "--envoy", "none", "--state-dir", t.TempDir())
		command.Run(t.Context(), args, strings.NewReader(input), &out, &out)
		if text := out.String(); strings.Contains(text, "s3cret") || !strings.Contains(text, source.Listener.Addr().String()) {
			t.Errorf("%v:\n%s", args, text)
		}
	}
}
