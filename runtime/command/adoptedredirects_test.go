package command

import (
	"strings"
	"testing"
)

const (
	onBothListeners = "{name: edge, namespace: wiki}"
	onHTTPS         = "{name: edge, namespace: wiki, sectionName: https}"
	onHTTP          = "{name: edge, namespace: wiki, sectionName: http}"
)

// siteWithTwoListeners has a route for /admin with the parentRefs, and a RoutePolicy with the spec.
func siteWithTwoListeners(class, parentRefs, policy string) string {
	const listeners = "[{name: http, port: 80, protocol: HTTP}, {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}]"
	return wikiService +
		yamlObject(gatewayV1, "Gateway", "name: edge, namespace: wiki", "spec: {gatewayClassName: "+class+", listeners: "+listeners+"}") +
		yamlObject("cert-manager.io/v1", "Certificate", "name: site, namespace: wiki", "spec: {secretName: site}") +
		yamlObject("v1", "Secret", "name: users, namespace: wiki", "stringData: {htpasswd: 'ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g='}") +
		yamlObject(gatewayV1, "HTTPRoute", "name: admin, namespace: wiki", "spec: {parentRefs: ["+parentRefs+"], hostnames: [wiki.test], "+
			"rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: wiki, port: 80}]}]}") +
		yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: guard, namespace: wiki", "spec: {"+policy+"}")
}

const (
	passwordOnListener = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: https}], " +
		"basicAuth: {secretRef: {name: users}}"
	passwordOnRoute = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], basicAuth: {secretRef: {name: users}}"
)

func TestAccessDiffCreditsOnlyChancerysClassWithTheRedirect(t *testing.T) {
	for name, c := range map[string]struct {
		policy, before, after string
		own, adopted          int
	}{
		"loses sectionName":                    {passwordOnListener, onHTTPS, onBothListeners, 0, 1},
		"gains sectionName":                    {passwordOnListener, onBothListeners, onHTTPS, 0, 0},
		"names the HTTP listener too":          {passwordOnListener, onBothListeners, onHTTPS + ", " + onHTTP, 1, 1},
		"names the HTTP port":                  {passwordOnListener, onBothListeners, "{name: edge, port: 80}", 1, 1},
		"stops naming the HTTP listener":       {passwordOnListener, onHTTPS + ", " + onHTTP, onBothListeners, 0, 0},
		"names it with a password of its own":  {passwordOnRoute, onBothListeners, onHTTPS + ", " + onHTTP, 1, 1},
		"keeps a password of its own, unnamed": {passwordOnRoute, onBothListeners, "{name: edge}", 0, 0},
	} {
		for class, exit := range map[string]int{"chancery": c.own, "envoy": c.adopted} {
			t.Run(name+"/"+class, func(t *testing.T) {
				enterRepository(t, "old.yaml", siteWithTwoListeners(class, c.before, c.policy), "new.yaml", siteWithTwoListeners(class, c.after, c.policy))
				out := expectCommand(t, "", "diff --access old.yaml new.yaml"+adoptAll, exit)
				if exit == 1 && !strings.Contains(out, "GET http://wiki.test/admin") {
					t.Errorf("the report lacks the request in clear text:\n%s", out)
				}
			})
		}
	}
}

func TestMoveToAnotherControllerLosesTheRedirect(t *testing.T) {
	enterRepository(t, "own.yaml", siteWithTwoListeners("chancery", onBothListeners, passwordOnListener),
		"other.yaml", siteWithTwoListeners("envoy", onBothListeners, passwordOnListener))
	expectCommand(t, "", "diff --access own.yaml other.yaml"+adoptAll, 1, "GET http://wiki.test/admin")
}

func TestOnlyTheListOfRoutesOmitsTheRedirectOfAnAdoptedClass(t *testing.T) {
	enterRepository(t, "listener.yaml", siteWithTwoListeners("envoy", onBothListeners, passwordOnListener),
		"route.yaml", siteWithTwoListeners("envoy", onBothListeners, passwordOnRoute),
		"own.yaml", siteWithTwoListeners("chancery", onBothListeners, passwordOnListener),
		"tests.yaml", "tests: [{request: {url: 'http://wiki.test/admin'}, expect: {status: 308}}]")
	for file, isPublic := range map[string]bool{"listener.yaml": true, "route.yaml": false, "own.yaml": false} {
		out := expectCommand(t, "", "routes --public "+file+adoptAll, 0)
		if strings.Contains(out, "HTTPRoute/wiki/admin") != isPublic {
			t.Errorf("%s: want public = %v, got\n%s", file, isPublic, out)
		}
		expectCommand(t, "", "test --tests tests.yaml "+file+adoptAll, 0)
	}
}

func TestAdoptedIngressThatRequiresHTTPSCanLoseItsTLS(t *testing.T) {
	const traefikOnlyHTTPS = "traefik.ingress.kubernetes.io/router.entrypoints: websecure"
	const sslRedirect = "ingress.kubernetes.io/ssl-redirect: 'true'"
	certificate := yamlObject("cert-manager.io/v1", "Certificate", "name: site, namespace: wiki", "spec: {secretName: site}")
	withTLS := strings.NewReplacer("rules:", "tls: [{hosts: [wiki.test], secretName: site}], rules:").Replace
	// This one makes the commands assume a default certificate.
	neighbor := strings.Replace(ingressInClass("traefik", "b", "/", traefikOnlyHTTPS), "wiki.test", "blog.test", 1)
	for name, c := range map[string]struct {
		class, annotations, others string
		exit                       int
	}{
		"Traefik":                       {"traefik", traefikOnlyHTTPS, "", 0},
		"Kong":                          {"kong", "konghq.com/protocols: https", "", 0},
		"GCE":                           {"gce", "kubernetes.io/ingress.allow-http: 'false'", "", 0},
		"ssl-redirect":                  {"traefik", sslRedirect, "", 1},
		"ssl-redirect beside another":   {"traefik", sslRedirect, neighbor, 1},
		"another controller's key":      {"traefik", sslRedirect + ", kubernetes.io/ingress.allow-http: 'false'", neighbor, 1},
		"Chancery's class with the key": {"chancery", "kubernetes.io/ingress.allow-http: 'false'", neighbor, 1},
	} {
		t.Run(name, func(t *testing.T) {
			const adopt = " --adopt-ingress-classes traefik,kong,gce"
			plain := ingressInClass(c.class, "a", "/", c.annotations)
			common := wikiService + certificate + c.others
			enterRepository(t, "old.yaml", withTLS(plain)+common, "new.yaml", plain+common)
			expectCommand(t, "", "diff --access old.yaml new.yaml"+adopt, c.exit)
			expectCommand(t, "", "check new.yaml"+adopt, 0, "in Ingress/wiki/a metadata.annotations.") // The warning stays.
		})
	}
}

func TestAdoptedIngressWithoutTLSCannotStopRequiringHTTPS(t *testing.T) {
	enterRepository(t, "old.yaml", ingressInClass("kong", "a", "/", "konghq.com/protocols: https")+wikiService,
		"new.yaml", ingressInClass("kong", "a", "/", "")+wikiService)
	expectCommand(t, "", "diff --access old.yaml new.yaml --adopt-ingress-classes kong", 1, "GET http://wiki.test/")
}

func TestRedirectToAClosedListenerMakesNoRuleRedundant(t *testing.T) {
	site := siteWithTwoListeners("chancery", onBothListeners, passwordOnListener)
	enterRepository(t, "site.yaml", strings.Replace(site, "secretName: site", "secretName: other", 1))
	expectCommand(t, "", "explain site.yaml -- GET http://wiki.test/admin", 1, "308")
	if out := expectCommand(t, "", "check site.yaml", 1); strings.Contains(out, "CH-LINK-036") {
		t.Errorf("the route's only rule counts as redundant:\n%s", out)
	}
}
