package endtoend

import (
	"crypto/tls"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const partnerCertificates = "listeners: {b: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}]}}}, "

var ourClass = v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller")

func edgeSettings(text string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: edge, namespace: app}, data: {client.yaml: '{" + text + "}'}}\n"
}

func (a *testCA) configMap() string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: app}, data: {ca.crt: %q}}\n", a.pem())
}

// edgeWithListeners returns a Gateway with an HTTP listener, and an HTTPS listener for each NAME.test. These share the Secret a.
func edgeWithListeners(clear, secure int, names ...string) string {
	listeners := fmt.Sprintf("{name: http, port: %d, protocol: HTTP}", clear)
	for _, name := range names {
		listeners += fmt.Sprintf(", {name: %s, hostname: %[1]s.test, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: a}]}}", name, secure)
	}
	return v1Object("Gateway", "edge", "gatewayClassName: ours, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: edge}}, listeners: ["+listeners+"]")
}

func TestHeldRequestsSurviveEditsOfListenerSettings(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, clear, ca := newBalancedSite(t, "--namespace=app"), porttest.Free(t, 1)[0], newTestCA(t)
		s.base = join(s.base, ourClass, ca.configMap(), edgeWithListeners(clear, s.port, "a", "b"),
			v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: a, port: 80}]}, "+
				"{matches: [{path: {value: /slow}}], backendRefs: [{name: slow, port: 80}]}]"))
		s.start(edgeSettings(""), append(args, "--shutdown-delay=1h")...)
		envoy := s.gateway.envoyPID()
		defer func() { _ = syscall.Kill(envoy, syscall.SIGKILL) }() // ends the delay
		defer s.finish()

		clearURL := fmt.Sprint("http://127.0.0.1:", clear)
		getClear := func(path string, headers ...string) answer {
			a, _ := sendRequest(t, "GET", clearURL+path, "a.test", nil, headers...)
			return a
		}
		awaitClear := func(path string, status int) {
			t.Helper()
			testenv.Eventually(t, fmt.Sprint(path, " gets ", status), func() bool { return getClear(path).status == status })
		}
		// edit holds a request on each port.
		edit := func(settings string) {
			before := s.arrived.Load()
			s.held.Go(func() {
				if a := getClear("/slow", "x-forwarded-proto", "http"); a.status != 200 {
					t.Errorf("the request that was held for %s got %d", settings, a.status)
				}
			})
			testenv.Eventually(t, "the request is held", func() bool { return s.arrived.Load() > before })
			s.editInFlight("b.test", "b.test", edgeSettings(settings))
		}
		awaitPort := func(want int, headers ...string) {
			t.Helper()
			testenv.Eventually(t, fmt.Sprint(headers, " give port ", want), func() bool {
				h := getClear("/", headers...).echo.Header
				return h.Get("X-Forwarded-Port") == fmt.Sprint(want) && h.Get("X-Chancery-Port") == ""
			})
		}
		s.await("b.test", "b.test", "/", 200)
		awaitClear("/", 200)

		for _, trust := range []string{"trustedHops: 1", "trustedProxies: [127.0.0.1]"} {
			edit("forwardedHeaders: true, trustedProxies: [192.0.2.1]")
			awaitPort(clear, "x-forwarded-proto", "http", "x-forwarded-port", "7", "x-chancery-port", "7")
			edit(fmt.Sprintf("ports: {%d: {forwardedHeaders: true, %s}}", clear, trust))
			awaitPort(443, "x-forwarded-proto", "https")
			awaitPort(444, "x-forwarded-proto", "https", "x-forwarded-port", "444")
			awaitPort(clear, "x-forwarded-port", "7")
		}

		edit("listeners: {b: {escapedSlashes: Reject, minTLSVersion: 1.3}}")
		s.await("b.test", "b.test", "/x%2Fy", 400)
		s.await("a.test", "a.test", "/x%2Fy", 200)
		if a, b := rawStatus(s.port, "", tls.VersionTLS12, "a.test", ""), rawStatus(s.port, "", tls.VersionTLS12, "b.test", ""); a != 200 || b != 0 {
			t.Errorf("with TLS 1.2, a.test gets %d and b.test %d", a, b)
		}
		s.expectWiderThan(edgeSettings(partnerCertificates), "client certificate")
		s.expectWiderThan(edgeSettings("httpsRedirect: true"), "redirected to HTTPS")

		edit(partnerCertificates + "defaultListener: a, httpsRedirect: true, healthPath: /up")
		s.await("b.test", "b.test", "/", 0)
		s.await("a.test", "b.test", "/", 421)
		s.expect(map[string]int{"a.test/": 200, "b.test/": 421, "unknown.test/up": 200})
		for issuer, want := range map[*testCA]int{ca: 200, newTestCA(t): 0} {
			pair, _ := tls.X509KeyPair(issuer.issue("client"))
			config := &tls.Config{ServerName: "b.test", InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}
			if a, err := sendRequest(t, "GET", s.url("/"), "b.test", config); a.status != want {
				t.Errorf("a client with a certificate gets %d, want %d: %v", a.status, want, err)
			}
		}
		awaitClear("/", 301)
		awaitClear("/up", 200)
		request := routetest.Request{URL: clearURL + "/x", Headers: map[string]string{"host": "a.test"}}
		s.expectCommand(0, "", "test", s.gateway.dir, "--tests", writeTests(t, []routetest.Test{{Name: "redirect", Request: request, Expect: expectationOf(getClear("/x"))}}))

		s.gateway.end()
		awaitClear("/up", 503)
		s.await("a.test", "a.test", "/", 200)
	})
}

func TestFailedSettingsOpenNoListener(t *testing.T) {
	t.Parallel()
	ca := newTestCA(t)
	fixed := join(ourClass, ca.secret("a", "a.test"), service("web", &backend{port: 1}), v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{"+toWeb+"}]"))
	one := manifests{"fixed": fixed, "ca": ca.configMap(), "gateway": edgeWithListeners(8080, 8443, "a"), "settings": edgeSettings("")}
	two := one.with("gateway", edgeWithListeners(8080, 8443, "a", "b")).with("settings", edgeSettings(partnerCertificates))
	typo := edgeSettings(partnerCertificates + "typo: 1")
	second := strings.Replace(edgeWithListeners(8081, 8443, "b"), "name: edge", "name: second", 1)
	second = join(second, v1Object("HTTPRoute", "second", "parentRefs: [{name: second}], rules: [{"+toWeb+"}]"))
	shared := one.with("second", second).with("settings", two["settings"])
	for name, steps := range map[string][]manifests{
		"new Gateway with a typo":          {one, shared.with("settings", typo), two},
		"new Gateway with shared settings": {one, shared, two},
		"settings before the listener":     {one, one.with("settings", two["settings"]), two},
		"new listener with a typo":         {one, two.with("settings", typo), two},
		"typo before the listener":         {one, one.with("settings", typo), two.with("settings", typo), two.with("settings", typo).with("ca", ""), two},
		"renamed listener":                 {two, two.with("gateway", strings.Replace(two["gateway"], "{name: b,", "{name: c,", 1))},
		"other edit during a typo":         {two, two.with("settings", typo).with("gateway", strings.Replace(two["gateway"], "infrastructure: {", "infrastructure: {labels: {a: b}, ", 1)), two},
		"removed listener":                 {two, two.with("gateway", one["gateway"])},
		"deleted CA":                       {two, two.with("ca", "")},
		"new pod without the CA":           {two.with("ca", "")},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			for i, step := range steps {
				p := plane.serve(step.load(t))
				plane.expectTreatment(p, "a.test:8443/", "")
				isProtected := treatment(t, p, "b.test:8443/") != ""
				for _, l := range p.Listeners {
					for _, c := range l.Chains {
						if c.Name == "tls/b.test" && c.TLS != nil && c.TLS.RequireClientCertificate {
							isProtected = true
						}
					}
				}
				if maps.Equal(step, two) {
					plane.expectTreatment(p, "b.test:8443/", "")
				}
				if !isProtected {
					t.Errorf("step %d serves b.test without a certificate: %v", i, plane.result.Diagnostics)
				}
			}
		})
	}
}

func TestCheckWarnsAboutLoops(t *testing.T) {
	t.Parallel()
	route := func(name, section, fields string) string {
		return v1Object("HTTPRoute", name, "parentRefs: [{name: edge, "+section+"}], "+fields)
	}
	redirect := func(section, hosts, to string) string {
		return route("r", section, "hostnames: ["+hosts+"], rules: [{filters: [{type: RequestRedirect, requestRedirect: {"+to+"}}]}]")
	}
	signIn := func(url string) string {
		return join(route("web", "", "rules: [{"+toWeb+"}]"), route("open", "", "rules: [{matches: [{path: {value: /open}}], "+toWeb+"}]"),
			policyOn("auth", "HTTPRoute/web", "externalAuth: {http: {url: 'http://web/auth'}, exactUrl: true, signInUrl: '"+url+"'}"))
	}
	const onHTTP = "sectionName: http"
	fixed := join(ourClass, newTestCA(t).secret("a", "a.test"), service("web", &backend{port: 1}), edgeWithListeners(80, 443, "a"))
	for name, c := range map[string]struct {
		settings, objects string
		warnings          int
	}{
		"on both listeners":                {"", redirect("", "a.test", "scheme: https"), 1},
		"only over HTTP":                   {"", redirect(onHTTP, "a.test", "scheme: https"), 0},
		"to a path of its own":             {"", redirect("", "a.test", "path: {type: ReplaceFullPath, replaceFullPath: /home}"), 1},
		"to another port":                  {"", redirect("", "a.test", "scheme: https, port: 9443"), 0},
		"from all hosts to another server": {"", redirect(onHTTP, "", "hostname: other.test"), 0},
		"behind a proxy that ends TLS":     {"trustedHops: 1", redirect(onHTTP, "b.test", "scheme: https"), 1},
		"behind a proxy that uses TLS":     {"trustedHops: 1", redirect(onHTTP, "a.test", "scheme: https"), 0},
		"httpsRedirect":                    {"trustedHops: 1, httpsRedirect: true", signIn("/open"), 0},
		"guarded sign-in page":             {"", signIn("https://a.test/login"), 1},
		"guarded sign-in path":             {"", signIn("/login"), 1},
		"sign-in at another server":        {"", signIn("http://id.test/login"), 0},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "all.yaml")
			put(t, file, []byte(join(fixed, edgeSettings(c.settings), c.objects)))
			code, out, errs := runCommand(t, "check", "--envoy=none", file)
			if got := strings.Count(out, "so clients loop"); code != 0 || got != c.warnings {
				t.Errorf("exit code %d with %d warnings, want %d\n%s%s", code, got, c.warnings, out, errs)
			}
		})
	}
}

func TestAccessDiffSeesAListenerWhoseCAIsKeptElsewhere(t *testing.T) {
	t.Parallel()
	site := join(ourClass, newTestCA(t).secret("a", "a.test"), service("web", &backend{port: 1}), edgeWithListeners(80, 443, "a", "b"),
		v1Object("HTTPRoute", "web", "parentRefs: [{name: edge, sectionName: b}], rules: [{"+toWeb+"}]"))
	trusting := func(secret string) string {
		dir, settings := t.TempDir(), strings.Replace(partnerCertificates, "ConfigMap, name: ca", "Secret, name: "+secret, 1)
		put(t, filepath.Join(dir, "all.yaml"), []byte(join(site, edgeSettings(settings))))
		return dir
	}
	if code, out, errs := runCommand(t, "diff", "--access", "--envoy=none", trusting("partners"), trusting("others")); code != 1 || !strings.Contains(out, "b.test") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}
