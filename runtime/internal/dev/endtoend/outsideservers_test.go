package endtoend

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestCompiledSettingsForProvidersAndCollectors(t *testing.T) {
	t.Parallel()
	login := func(secret, fields string) string {
		return join("{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: app}, stringData: {client-secret: '"+secret+"'}}\n",
			policyOnEachKind("web", "oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://127.0.0.1:1/t'}, clientId: shop, "+
				"clientSecretRef: {name: login}, "+fields+"}"))
	}
	const basic, lasts = "clientAuthentication: Basic", "useAccessTokenExpiryForIdTokenCookie"
	keepsCBC := object("Module", "ambassador", "config: {runtime_flags: {envoy.reloadable_features.oauth2_use_gcm_encryption: false}}")
	// want has texts of the static configuration and the diagnostics. Those after "!" must be absent.
	for name, c := range map[string]struct {
		objects, want string
		onOldest      bool
	}{
		"no settings":       {"", "!oauth2_use_gcm !decorator", false},
		"login":             {login("a+b", ""), `gcm_encryption":true decrypt_compat":false !CH-ENVOY-03 ` + lasts, false},
		"older login":       {login("a+b", ""), "!gcm_encryption !decrypt_compat CH-ENVOY-031 CH-ENVOY-032 !" + lasts, true},
		"written flag":      {join(login("a", ""), keepsCBC), `gcm_encryption":false decrypt_compat":true`, false},
		"verified ID token": {login("a", "idToken: {issuer: id, remoteJwks: {url: 'https://127.0.0.1:1/k'}}"), "!" + lasts, false},
		"plus sign":         {login("a+b", basic), "CH-ENVOY-032", false},
		"percent sign":      {login("a%z", ""), "CH-ENVOY-032", false},
		"encoded secret":    {login("a%2Bb", basic), "!CH-ENVOY-032", false},
		"collector": {defaultsMap("tracing: {url: 'https://otel.example.com:4317', percent: 0.5}", ""),
			`"sni":"otel.example.com" "authority":"otel.example.com:4317" "numerator":5000 "operation":"app/web "propagate":false`, false},
		"limit server":    {defaultsMap("rateLimitServer: {url: 'https://web.app'}", ""), `"sni":"web.app" "authority":"web.app"`, false},
		"TracingService":  {object("TracingService", "t", "driver: opentelemetry, service: 'https://o.example.com'"), `!"sni" !sampler !decorator`, false},
		"Emissary's JSON": {object("Module", "ambassador", "config: {envoy_log_type: json}"), "!trace_id", false},
	} {
		t.Run(name, func(t *testing.T) {
			envoy := "none"
			if c.onOldest {
				envoy = testenv.OldestEnvoy(t)
			}
			site := join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}), routeOfEachKind("web", "web"))
			file, text := manifests{"site": site, "more": c.objects}.file(t), ""
			for _, part := range []string{"static", "diagnostics"} {
				exit, out, errs := runCommand(t, "compile", "--emit", part, "--envoy", envoy, "--namespace", "app", file)
				if exit != 0 {
					t.Fatalf("exit code %d\n%s", exit, errs)
				}
				text += strings.ReplaceAll(out, " ", "")
			}
			for want := range strings.FieldsSeq(c.want) {
				if part, absent := strings.CutPrefix(want, "!"); strings.Contains(text, part) == absent {
					t.Errorf("want %s", want)
				}
			}
		})
	}
}

func TestTracesKeepTheCallersDecision(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 3)}
		config := defaultsMap(fmt.Sprintf("tracing: {url: 'http://127.0.0.1:%d', percent: 0}, accessLog: {format: JSON}", s.ports[2]), "")
		site := join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("web", "web"), config)
		testenv.Envoy(t)
		g := &gateway{t: t, dir: t.TempDir(), state: t.TempDir(), log: &buffer{}, keepsAccessLog: true}
		g.write("all.yaml", site)
		g.run(append(args, "--namespace", "app")...)
		s.await("/web", 200)
		const trace = "0af7651916cd43dd8448eb211c80319c"
		if got := s.get("HTTPRoute", "/web").echo.Header.Get("Traceparent"); !strings.HasSuffix(got, "-00") {
			t.Errorf("a new trace is %q", got)
		}
		for _, flag := range []string{"-00", "-01"} {
			a := s.get("HTTPRoute", "/web", "Traceparent", "00-"+trace+"-b7ad6b7169203331"+flag)
			if !strings.HasSuffix(a.echo.Header.Get("Traceparent"), flag) || strings.Contains(fmt.Sprint(a.header, a.echo.Header), "Decorator") {
				t.Errorf("with the flag %s, the backend gets %v, and the client %v", flag, a.echo.Header, a.header)
			}
		}
		if line := g.logged("trace_id", trace); line["reason"] != "via_upstream" {
			t.Errorf("the log has %v", line)
		}
	})
}

func TestCollectorIsVerified(t *testing.T) {
	t.Parallel()
	cert, key := testenv.Certificate{Names: []string{"localhost"}}.Issue()
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	ca := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, stringData: {ca.crt: %q}}\n", cert)
	for name, c := range map[string]struct {
		setting   string
		isTrusted bool
	}{"with its CA": {"caSecretRef: {name: ca}", true}, "with the system's CAs": {"", false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			collector, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2"}})
			if err != nil {
				t.Fatal(err)
			}
			defer collector.Close()
			s := guardedSite{t, porttest.Free(t, 2)}
			config := defaultsMap(fmt.Sprintf("tracing: {url: 'https://localhost:%d', %s}", collector.Addr().(*net.TCPAddr).Port, c.setting), "")
			testenv.Envoy(t)
			g := &gateway{t: t, dir: t.TempDir(), state: t.TempDir(), log: &buffer{}}
			g.write("all.yaml", join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("web", "web"), config, ca))
			g.run("--namespace", "app")
			s.await("/web", 200)
			defer time.AfterFunc(time.Minute, func() { collector.Close() }).Stop()
			conn, err := collector.Accept()
			if err != nil {
				t.Fatalf("Envoy does not call the collector: %v", err)
			}
			defer conn.Close()
			if err := conn.(*tls.Conn).HandshakeContext(t.Context()); (err == nil) != c.isTrusted {
				t.Errorf("the handshake ends with %v", err)
			}
		})
	}
}
