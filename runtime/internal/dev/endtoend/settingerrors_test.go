package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// servedURLs returns those of the URLs at which an anonymous client in the office reaches a backend.
func servedURLs(t *testing.T, r *translators.Result, urls string) string {
	var e manualExample
	for url := range strings.FieldsSeq(urls) {
		e.requests = append(e.requests, routetest.Request{URL: url, ClientAddress: "192.0.2.1"})
	}
	var served []string
	for i, p := range e.passages(t, r) {
		if p != nil {
			served = append(served, e.requests[i].URL)
		}
	}
	return strings.Join(served, " ")
}

func expectOnlyClosed(t *testing.T, r *translators.Result, urls, closed string) {
	t.Helper()
	want := slices.DeleteFunc(strings.Fields(urls), func(url string) bool { return slices.Contains(strings.Fields(closed), url) })
	if got := servedURLs(t, r, urls); got != strings.Join(want, " ") {
		t.Errorf("served: %s\nwant: %s\n%v", got, want, r.Diagnostics)
	}
}

func resultHasCode(r *translators.Result, code string) bool {
	return slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == code })
}

func siteWithOffice(t *testing.T) manifests {
	ca := newTestCA(t)
	return manifests{"gateway": edgeWithListeners(80, 443, "a", "b"), "site": join(ourClass, ca.secret("a", "a.test"), ca.configMap(),
		service("web", &backend{port: 1}), v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{"+toWeb+"}]"),
		v1Object("HTTPRoute", "office", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /office}}], "+toWeb+"}]"),
		policyOn("office", "HTTPRoute/office", officeOnly))}
}

func TestFailedSettingClosesOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	const a, b, office = " https://a.test/ https://a.test/office ", " https://b.test/ ", " http://a.test/office "
	site := siteWithOffice(t)
	for settings, closed := range map[string]string{
		"idleTimeout: soon, http3: 2, healthPath: x":    "",
		"httpsRedirect: ture":                           "http://a.test/" + office,
		"trustedProxies: [x]":                           office + "https://a.test/office",
		"ports: {80: {proxyProtocol: 2}}":               office,
		"ports: {http: {trustedHops: 1}, 443: {}}":      office,
		"listeners: {b: {clientValidation: {}}}":        b,
		"listeners: {b: {typo: 1}}":                     b,
		"listeners: {c: {http3: true}}":                 "",
		"listeners: {http: {clientValidation: {}}}":     "http://a.test/" + office,
		"listeners: {a: {}, c: {clientValidation: {}}}": b,
		"listeners: {b: {trustedHops: 1}}":              office + "https://a.test/office",
		"ports: {trustedHops: 1}":                       office + "https://a.test/office",
		"listeners: {http: {httpsRedirect: true}}":      "http://a.test/" + office,
		"typo: 1": a + b + office,
		"[":       a + b + office,
	} {
		t.Run(settings, func(t *testing.T) {
			expectOnlyClosed(t, evaluateVersions(t, site.with("settings", edgeSettings(settings))), "http://a.test/"+a+b+office, closed)
		})
	}
}

func TestFailedSettingRejectsNoGatewayOfItsPort(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ owner, other, closed string }{
		{"idleTimeout: 9 s", "idleTimeout: 9s", ""},
		{"idleTimeout: 9s", "idleTimeout: 9 s", ""},
		{"trustedHops: 1", "trustedHops: x", "http://b.test/"},
		{"trustedHops: x", "trustedHops: 1", "http://a.test/ http://b.test/"},
	} {
		input := join(ourClass, service("web", &backend{port: 1}), gatewayWithSettings("a", 80, "HTTP", c.owner), gatewayWithSettings("b", 80, "HTTP", c.other),
			policyOn("a", "HTTPRoute/a", officeOnly), policyOn("b", "HTTPRoute/b", officeOnly))
		expectOnlyClosed(t, evaluateVersions(t, manifests{"all": input}), "http://a.test/ http://b.test/", c.closed)
	}
}

func TestFailedProxyProtocolClosesOnlyGuardedStreams(t *testing.T) {
	t.Parallel()
	for settings, wantClosed := range map[string]bool{"proxyProtocol: 2": true, "trustedHops: x": false} {
		for _, policy := range []string{"", policyOn("p", "TCPRoute/a", officeOnly)} {
			site := strings.NewReplacer("HTTPRoute", "TCPRoute", "hostname: a.test, ", "").Replace(gatewayWithSettings("a", 5432, "TCP", settings))
			r := evaluateVersions(t, manifests{"all": join(ourClass, service("web", &backend{port: 1}), site, policy)})
			if isClosed := r.Program.Listeners[0].Chains[0].TCP.Clusters[0].Cluster == ir.ClosedCluster; isClosed != (wantClosed && policy != "") {
				t.Errorf("%s with the policy %q: closed is %v", settings, policy, isClosed)
			}
		}
	}
}

func TestSyntaxErrorHoldsBackNewListenersInEveryPod(t *testing.T) {
	t.Parallel()
	good := siteWithOffice(t).with("gateway", edgeWithListeners(80, 443, "a")).with("settings", edgeSettings(""))
	broken := good.with("settings", edgeSettings(partnerCertificates+"["))
	second := join(strings.Replace(edgeWithListeners(81, 443, "b"), "name: edge", "name: second", 1),
		v1Object("HTTPRoute", "second", "parentRefs: [{name: second}], rules: [{"+toWeb+"}]"))
	for name, input := range map[string]manifests{
		"unedited": broken, "listener": broken.with("gateway", edgeWithListeners(80, 443, "a", "b")), "Gateway": broken.with("second", second),
	} {
		t.Run(name, func(t *testing.T) {
			const urls = "https://a.test/office https://b.test/"
			running := newControlPlane(t, "", nil)
			running.serve(good.load(t))
			running.serve(input.load(t))
			for _, pod := range []*controlPlane{running.newPod(), running} {
				for _, unrelated := range []string{"", service("other", &backend{port: 1})} {
					pod.serve(input.with("unrelated", unrelated).load(t))
					expectOnlyClosed(t, pod.result, urls, "https://b.test/")
				}
			}
			running.serve(input.with("settings", good["settings"]).load(t))
			if name != "unedited" {
				expectOnlyClosed(t, running.result, urls, "")
			}
		})
	}
}

func TestMisspelledKeyKeepsThePreviousClientSettings(t *testing.T) {
	t.Parallel()
	good := siteWithOffice(t).with("settings", edgeSettings("httpsRedirect: true"))
	broken := good.with("settings", strings.Replace(good["settings"], "client.yaml", "client.yml", 1))
	r := evaluateVersions(t, good, broken)
	expectOnlyClosed(t, r, "http://a.test/ https://a.test/ https://a.test/office", "http://a.test/")
}

func TestGatewayWithoutTheDefaultProxiesGetsAWarning(t *testing.T) {
	t.Parallel()
	site := siteWithOffice(t).with("defaults", defaultsMap("", trustedLocal)).with("settings", edgeSettings(""))
	for name, c := range map[string]struct {
		input manifests
		want  bool
	}{
		"no setting":       {site, true},
		"empty list":       {site.with("settings", edgeSettings("trustedProxies: []")), false},
		"no default":       {site.with("defaults", defaultsMap("", "")), false},
		"no address guard": {site.with("site", strings.Replace(site["site"], officeOnly, "retry: {}", 1)), false},
	} {
		r := evaluateVersions(t, site, c.input)
		expectOnlyClosed(t, r, "http://a.test/office", "")
		if resultHasCode(r, "CH-DEFAULTS-006") != c.want {
			t.Errorf("%s: %v", name, r.Diagnostics)
		}
	}
}

func TestIngressesHaveTheClientSettingsOfGateways(t *testing.T) {
	t.Parallel()
	const challenge = "/.well-known/acme-challenge/t"
	const clear, others = "http://a.test:8080/", " https://a.test:8443/ http://a.test:8080" + challenge
	site := defaultsSite(8081, &backend{port: 1}).with("secret", newTestCA(t).secret("a", "a.test")).with("ingress",
		"{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: tls, namespace: app}, spec: {ingressClassName: ambassador, "+
			"tls: [{hosts: [a.test], secretName: a}], rules: [{host: a.test, http: {paths: ["+toService("/", "Prefix", "a", "number: 80")+", "+
			toService(challenge, "Exact", "a", "number: 80")+"]}}]}}\n")
	with := func(settings string) manifests { return site.with("defaults", defaultsMap(limitServer, settings)) }
	expectOnlyClosed(t, evaluateVersions(t, with("httpsRedirect: true, tlsTerminatedPorts: [8080]")), clear+others, "")
	all := with("httpsRedirect: true, minTLSVersion: 1.3, http3: true, forwardedHeaders: true, ports: {8443: {healthPath: /up}}")
	r := evaluateVersions(t, all)
	expectOnlyClosed(t, r, clear+others, clear)
	if exit, out, errs := runCommand(t, "check", "--envoy", testenv.Envoy(t), "--namespace", "app", all.file(t)); exit != 0 {
		t.Errorf("Envoy rejects the settings:\n%s%s", out, errs)
	}
	var got []string
	for _, l := range r.Program.Listeners {
		for _, c := range l.Chains {
			if c.Name == "tls/a.test" {
				got = append(got, fmt.Sprintf("%s %s %d %s", c.Match.Transport, c.TLS.Params.MinVersion, c.HTTP.ForwardedPort, c.HTTP.HealthPath))
			}
		}
	}
	if !slices.Equal(got, []string{"tls 1.3 443 /up", "quic 1.3 443 /up"}) {
		t.Errorf("the filter chains have %q", got)
	}

	const office = "http://ingress.test:8080/office"
	binary := site.with("defaults", "{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: app}, binaryData: {client.yaml: e30=}}\n")
	expectOnlyClosed(t, evaluateVersions(t, binary), office+others, office)
	expectOnlyClosed(t, evaluateVersions(t, site.with("defaults", defaultsMap("", trustedLocal)), binary), office+others, "")
}

func TestTenantsHostClosesOnlyTheListenerThatClaimsIt(t *testing.T) {
	t.Parallel()
	gateway := func(namespace string, hosts ...string) string {
		listeners := ""
		for i, host := range hosts {
			listeners += fmt.Sprintf("{name: l%d, hostname: '%s', port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, ", i, host)
		}
		return inNamespace(namespace, v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: ["+listeners+"]"))
	}
	team := func(name string) string {
		const parents = "parentRefs: [{name: edge}, {name: edge, namespace: infra}, {name: edge, namespace: 'app'}], "
		route := v1Object("HTTPRoute", "web", parents+"hostnames: ["+name+".a.test], rules: [{"+toWeb+"}]")
		return strings.ReplaceAll(join(service("web", &backend{port: 1}), route), "namespace: app", "namespace: "+name)
	}
	tenant := func(name string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: a, namespaces: [%[1]s], hosts: [%[1]s.a.test]}}\n", name)
	}
	const shop, urls = "http://shop.a.test/", "http://shop.a.test/ http://blog.a.test/"
	for name, c := range map[string]struct{ gateways, closed string }{
		"other listener":       {gateway("infra", "shop.a.test", "blog.a.test"), shop},
		"wildcard":             {gateway("infra", "shop.a.test", "*.a.test"), shop},
		"platform's wildcard":  {join(gateway("infra", "shop.a.test"), gateway("app", "*.a.test")), ""},
		"tenant's listener":    {join(gateway("infra", "shop.a.test", "*.a.test"), gateway("shop", "shop.a.test")), ""},
		"other tenant's claim": {join(gateway("infra", "*.a.test"), gateway("blog", "shop.a.test", "blog.a.test"), tenant("blog")), ""},
	} {
		t.Run(name, func(t *testing.T) {
			before := manifests{"all": join(ourClass, team("shop"), team("blog"), c.gateways)}
			after := before.with("tenant", tenant("shop"))
			for _, r := range []*translators.Result{evaluateVersions(t, after), evaluateVersions(t, before, after)} {
				expectOnlyClosed(t, r, urls, c.closed)
				if !resultHasCode(r, "CH-TENANT-001") {
					t.Errorf("the listener is not reported: %v", r.Diagnostics)
				}
			}
			expectOnlyClosed(t, evaluateVersions(t, after, before), urls, "")
		})
	}
}

func TestUnusableGuardSparesExemptRoutes(t *testing.T) {
	t.Parallel()
	site := siteWithOffice(t).with("settings", edgeSettings(""))
	const exempt, guarded = "http://a.test/", " http://a.test/office"
	for guard, closed := range map[string]string{
		"basicAuth: {secretRef: {name: gone}, userHeader: x-user}":                                         guarded,
		"jwt: {providers: [{jwksSecretRef: {name: gone}, claimsToHeaders: [{claim: a, header: x-user}]}]}": guarded,
		"globalRateLimit: {descriptors: [{entries: [{clientAddress: true}]}]}":                             guarded,
		"ipDeny: [x]": guarded,
		"basicAuth: {secretRef: {name: gone}, userHeader: 'x user'}": exempt + guarded,
		"apiKey: {secretRef: {name: gone}}, ipDeny: [192.0.2.1]":     exempt + guarded,
	} {
		t.Run(guard, func(t *testing.T) {
			name, _, _ := strings.Cut(guard, ":")
			const policy = "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: all, namespace: app}, " +
				"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}], optionalGuards: [%s], %s}}\n"
			r := evaluateVersions(t, site.with("policies", join(fmt.Sprintf(policy, name, guard), policyOn("skip", "HTTPRoute/web", "skipGuards: ["+name+"]"))))
			expectOnlyClosed(t, r, exempt+guarded, closed)
			for route := range ir.AllRoutes(r.Program.RouteConfigs) {
				if route.Forward != nil && strings.Contains(guard, "x-user") && !strings.Contains(fmt.Sprint(route.Features), "x-user") {
					t.Errorf("%s lets a client set x-user", route.Name)
				}
			}
		})
	}
}

func TestMistakeLeavesOtherFieldsInEffect(t *testing.T) {
	t.Parallel()
	const url = "http://a.test/"
	site := siteWithOffice(t).with("settings", edgeSettings(""))
	t.Run("a redirect outlasts an invalid HTTPS port", func(t *testing.T) {
		broken := site.with("settings", edgeSettings("httpsRedirect: true")).with("gateway", strings.ReplaceAll(site["gateway"], "port: 443, ", ""))
		expectOnlyClosed(t, evaluateVersions(t, broken), url, url)
	})
	t.Run("a wrong letter case keeps the previous version", func(t *testing.T) {
		policy := policyOn("p", "HTTPRoute/web", "jwt: {optional: true, providers: [{issuer: 'https://id.test', remoteJwks: {url: 'https://id.test/keys'}}]}")
		expectOnlyClosed(t, evaluateVersions(t, site.with("p", policy), site.with("p", strings.Replace(policy, "Jwks", "JWKS", 1))), url, "")
	})
	t.Run("a typo does not keep failOpen", func(t *testing.T) {
		limited := defaultsSite(8081, &backend{port: 1})
		open := limited.with("defaults", defaultsMap(strings.Replace(limitServer, "{", "{failOpen: true, ", 1), ""))
		if r := evaluateVersions(t, open, limited.with("defaults", defaultsMap(limitServer+"http10: 2", ""))); !resultHasCode(r, "CH-PROOF-016") {
			t.Errorf("the previous version is served: %v", r.Diagnostics)
		}
	})
}
