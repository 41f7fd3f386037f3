package endtoend

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// balancedSite is a gateway behind a load balancer, which connects to an IP address and therefore sends no server name.
type balancedSite struct {
	t       *testing.T
	port    int
	gateway *gateway
	// flags are the settings for every command, and base the manifests that are not edited.
	flags []string
	base  string

	held    sync.WaitGroup
	arrived atomic.Int32
	release chan struct{}
}

func newBalancedSite(t *testing.T, flags ...string) *balancedSite {
	s := &balancedSite{t: t, port: porttest.Free(t, 1)[0], flags: flags, release: make(chan struct{})}
	slow := backendOf(t, func(http.ResponseWriter, *http.Request) {
		s.arrived.Add(1)
		<-s.release
	})
	ca := newTestCA(t)
	s.base = join(patientModule, service("a", newBackend(t, "a", nil)), service("slow", slow), ca.secret("a", "a.test"), ca.secret("b", "b.test"))
	return s
}

func (s *balancedSite) start(edited string, args ...string) {
	s.gateway = start(s.t, map[string]string{"base.yaml": s.base, "edited.yaml": edited}, append(args, s.flags...)...)
}

func (s *balancedSite) finish() {
	close(s.release)
	s.held.Wait()
}

func (s *balancedSite) url(path string) string { return fmt.Sprint("https://127.0.0.1:", s.port, path) }

// get returns the status 0 if the connection fails.
func (s *balancedSite) get(serverName, host, path string, headers ...string) answer {
	a, _ := sendRequest(s.t, "GET", s.url(path), host, &tls.Config{ServerName: serverName, InsecureSkipVerify: true}, headers...)
	return a
}

func (s *balancedSite) await(serverName, host, path string, status int) (a answer) {
	s.t.Helper()
	testenv.Eventually(s.t, fmt.Sprint(host, path, " gets ", status), func() bool {
		a = s.get(serverName, host, path)
		return a.status == status
	})
	return a
}

// editInFlight writes the manifests while a request waits in its backend. The request ends with finish.
func (s *balancedSite) editInFlight(serverName, host, edited string) {
	before := s.arrived.Load()
	s.held.Go(func() {
		if a := s.get(serverName, host, "/slow"); a.status != 200 {
			s.t.Errorf("held request %d got %d", before, a.status)
		}
	})
	testenv.Eventually(s.t, "the request is held", func() bool { return s.arrived.Load() > before })
	s.gateway.write("edited.yaml", edited)
}

// expect waits for the status of each "host/path", and compares Envoy's responses with the predictions of route tests.
func (s *balancedSite) expect(statuses map[string]int) {
	s.t.Helper()
	var tests []routetest.Test
	for target, status := range statuses {
		host, path, _ := strings.Cut(target, "/")
		request := routetest.Request{URL: s.url("/" + path), Headers: map[string]string{"host": host}, ClientAddress: "127.0.0.1"}
		tests = append(tests, routetest.Test{Name: target, Request: request, Expect: expectationOf(s.await("", host, "/"+path, status))})
	}
	s.expectCommand(0, "", "test", s.gateway.dir, "--tests", writeTests(s.t, tests))
}

func (s *balancedSite) expectCommand(code int, text string, args ...string) {
	s.t.Helper()
	args = append(append(args, "--envoy", "none", "--state-dir", s.gateway.state), s.flags...)
	if got, out, errs := runCommand(s.t, args...); got != code || !strings.Contains(out, text) {
		s.t.Errorf("%s: exit code %d, want %d and %q\n%s\n%s", args[0], got, code, text, out, errs)
	}
}

// expectWiderThan compares earlier manifests with the current ones.
func (s *balancedSite) expectWiderThan(edited, text string) {
	s.t.Helper()
	old := s.t.TempDir()
	put(s.t, filepath.Join(old, "all.yaml"), []byte(join(s.base, edited)))
	s.expectCommand(1, text, "diff", "--access", "--allow-new-routes", old, s.gateway.dir)
}

func (s *balancedSite) listener() string {
	return object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", s.port))
}

func TestHeldRequestsSurviveEditsOfBalancerSettings(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newBalancedSite(t, "--shared-route-configs=1")
		defer s.finish()
		listener := func(name, secret string) string {
			return fmt.Sprintf("{name: %s, hostname: %[1]s.test, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: %s}]}}, ", name, s.port, secret)
		}
		settings := func(text string) string {
			return "{apiVersion: v1, kind: ConfigMap, metadata: {name: edge, namespace: app}, data: {client.yaml: '{" + text + "}'}}\n"
		}
		s.base = join(s.base,
			"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
			v1Object("Gateway", "edge", "gatewayClassName: c, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: edge}}, "+
				"listeners: ["+listener("a", "a")+listener("b", "b")+listener("office", "b")+"]"),
			v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: a, port: 80}]}, "+
				"{matches: [{path: {value: /slow}}], backendRefs: [{name: slow, port: 80}]}]"),
			policyOn("office", "Gateway/edge/office", officeOnly))
		s.start(settings(""), args...)
		s.await("b.test", "b.test", "/", 200)
		s.await("", "b.test", "/", 0)

		s.editInFlight("b.test", "b.test", settings("defaultListener: a"))
		s.expect(map[string]int{"a.test/": 200, "b.test/": 200, "office.test/": 403, "unknown.test/": 404})
		s.await("a.test", "b.test", "/", 421)
		s.expectWiderThan(settings(""), "exposed: GET https://")
		s.expectWiderThan(settings("defaultListener: a, forwardedHeaders: true"), "X-Forwarded-Host")

		s.editInFlight("", "b.test", settings("defaultListener: a, forwardedHeaders: true"))
		testenv.Eventually(t, "the client's headers are replaced", func() bool {
			h := s.get("", "b.test", "/", "x-forwarded-host", "forged.test", "x-forwarded-port", "1").echo.Header
			return fmt.Sprint(h["X-Forwarded-Host"], h["X-Forwarded-Port"]) == fmt.Sprintf("[b.test] [%d]", s.port)
		})

		s.editInFlight("", "b.test", settings(""))
		s.await("", "b.test", "/", 0)
	})
}

func TestHostsKeepTheirGuardsWithoutSNI(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newBalancedSite(t, "--serve-without-sni")
		host := func(name, more string) string {
			return object("Host", name, "hostname: "+name+".test, tlsSecret: {name: b}, "+more)
		}
		const clientCertificates = "tls: {ca_secret: a, cert_required: true}"
		s.base = join(s.base, s.listener(), object("Host", "all", "hostname: '*', tlsSecret: {name: a}"),
			host("office", ""), policyOn("office", "Host/office", officeOnly), host("partner", clientCertificates), host("c", ""),
			object("Mapping", "web", "hostname: '*', prefix: /, service: a"))
		s.start(host("b", ""), args...)
		s.expect(map[string]int{"b.test/": 200, "office.test/": 403, "office.test:1/": 403, "partner.test/": 421})

		// The edit is rejected, and the previous version lacks its guard.
		s.gateway.write("edited.yaml", host("b", clientCertificates+", previewUrl: 1"))
		for _, serverName := range []string{"b.test", ""} {
			testenv.Eventually(t, "the host closes for the server name "+serverName, func() bool { return s.get(serverName, "b.test", "/").status != 200 })
		}
		s.await("", "c.test", "/", 200)
	})
}

func TestHeldRequestsSurviveEditsOfAddedHosts(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		modules := t.TempDir()
		put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
		put(t, filepath.Join(modules, "ingress-nginx.json"), []byte(`{"settings": {"config": {"proxy-body-size": "0"}}}`)) // The limit needs Envoy 1.40.
		s := newBalancedSite(t, "--modules", modules, "--adopt-ingress-classes=ambassador", "--serve-without-sni", "--default-certificate=app/a")
		defer s.finish()
		annotated := func(text string, annotations ...string) string {
			return strings.Replace(text, "namespace: app", "namespace: app, annotations: {"+nginxPrefix+strings.Join(annotations, ", "+nginxPrefix)+"}", 1)
		}
		path := func(name, path, service string) string {
			return ingress(name, "tls: [{hosts: [b.test], secretName: b}], rules: [{host: b.test, http: {paths: ["+toService(path, "Prefix", service, "number: 80")+"]}}]")
		}
		s.base = join(s.base, s.listener(), path("slow", "/slow", "slow"), path("admin", "/admin", "a"), policyOn("admin", "Ingress/admin", officeOnly))
		web := path("web", "/", "a")
		s.start(web, args...)
		s.await("", "b.test", "/", 200)

		aliased := annotated(web, "server-alias: store.test", "from-to-www-redirect: 'true'")
		moved := annotated(ingress("old", "rules: [{host: old.test}]"), "rewrite-target: 'https://b.test/new'")
		s.editInFlight("", "b.test", join(aliased, moved))
		s.expect(map[string]int{"store.test/": 200, "store.test:443/admin": 403, "www.b.test/cart": 308, "old.test/cart": 302})
		s.expectWiderThan(web, "store.test")

		// If it were valid, the Mapping would remove the alias. Only the alias closes, and not another broken Ingress.
		other := ingress("other", "rules: [{host: other.test, http: {paths: ["+toService("/", "Prefix", "a", "number: 80")+"]}}]")
		s.gateway.write("edited.yaml", join(aliased, other))
		s.await("", "other.test", "/", 200)
		brokenMapping := object("Mapping", "new", "hostname: b.test, prefix: /new, service: a, timeout_ms: x")
		s.gateway.write("edited.yaml", join(aliased, strings.Replace(other, "rules:", "tls: x, rules:", 1), brokenMapping))
		s.await("", "store.test", "/", 503)
		if got := s.get("", "other.test", "/").status; got != 200 {
			t.Errorf("the previous version of the other Ingress gets %d", got)
		}
		s.gateway.write("edited.yaml", aliased)
		s.await("", "store.test", "/", 200)

		// Neither a team's Host nor another Ingress' certificate stops the alias.
		certificate := ingress("certificate", "tls: [{hosts: [store.test], secretName: a}]")
		s.editInFlight("", "store.test", join(aliased, moved, certificate, object("Host", "lab", "hostname: lab.test, tlsSecret: {name: b}"),
			object("Mapping", "lab", "hostname: lab.test, prefix: /, service: a")))
		s.await("", "lab.test", "/", 200)
		s.expect(map[string]int{"store.test/": 200, "store.test/admin": 403, "old.test/cart": 302})

		// Another object takes the name, so every Ingress of the host gives it up.
		s.editInFlight("", "store.test", join(aliased, ingress("rival", "rules: [{host: store.test}]")))
		s.await("", "store.test", "/admin", 404)
	})
}
