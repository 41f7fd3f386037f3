package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// guardedSite is a repository with one guarded route. Its objects are keyed by "Kind/name".
type guardedSite struct {
	objects map[string]string
	// route is the key of the route, and guard the field of its RoutePolicy.
	route, guard string
}

func (s guardedSite) with(key, text string) guardedSite {
	s.objects = maps.Clone(s.objects)
	s.objects[key] = text
	return s
}

func (s guardedSite) edited(key, from, to string) guardedSite {
	return s.with(key, strings.Replace(s.objects[key], from, to, 1))
}

func (s guardedSite) without(kinds []string) (text string) {
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		switch kind, name, _ := strings.Cut(key, "/"); {
		case kind == "Secret" && slices.Contains(kinds, secretContent):
			text += yamlObject("v1", kind, "namespace: shop, name: "+name, "stringData: {tls.crt: test, tls.key: test, htpasswd: test}")
		case !slices.Contains(kinds, kind):
			text += s.objects[key]
		}
	}
	return text
}

func newGuardedSite(seed int) guardedSite {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	choose := func(options ...string) string { return options[random.IntN(len(options))] }
	s := guardedSite{objects: map[string]string{}}
	add := func(apiVersion, kind, name, body string) {
		s.objects[kind+"/"+name] = yamlObject(apiVersion, kind, "namespace: shop, name: "+name, body)
	}
	cert, key := testenv.Certificate{Names: []string{"shop.test"}}.Issue()
	add("v1", "Secret", "tls", fmt.Sprintf("type: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}", cert, key))
	add("v1", "Secret", "keys", `stringData: {api-keys: "billing:0123456789abcdef", htpasswd: "anna:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}`)
	add("v1", "Service", "web", "spec: {ports: [{name: http, port: 80}]}")
	add("apps/v1", "Deployment", "web", "spec: {replicas: 1}")
	class, isSecure := choose("chancery", "edge"), random.IntN(2) == 0
	var targets []string
	switch seed % 3 {
	case 0:
		s.objects["GatewayClass/"+class] = yamlObject(gatewayV1, "GatewayClass", "name: "+class, "spec: {controllerName: chancery.dev/gateway-controller}")
		protocol := map[bool]string{false: "HTTP", true: "HTTPS, tls: {certificateRefs: [{name: tls}]}"}[isSecure]
		add(gatewayV1, "Gateway", "edge", "spec: {gatewayClassName: "+class+", listeners: [{name: l, port: 8443, protocol: "+protocol+"}]}")
		add(gatewayV1, "HTTPRoute", "web", "spec: {parentRefs: [{name: edge}], hostnames: [shop.test], rules: [{matches: [{path: {value: /app}}], backendRefs: [{name: web, port: 80}]}]}")
		s.route = "HTTPRoute/web"
		targets = []string{"group: gateway.networking.k8s.io, kind: HTTPRoute, name: web", "group: gateway.networking.k8s.io, kind: Gateway, name: edge"}
	case 1:
		s.objects["IngressClass/"+class] = yamlObject("networking.k8s.io/v1", "IngressClass", "name: "+class, "spec: {controller: chancery.dev/ingress-controller}")
		tls := map[bool]string{true: "tls: [{hosts: [shop.test], secretName: tls}], "}[isSecure]
		add("networking.k8s.io/v1", "Ingress", "web", "spec: {ingressClassName: "+class+", "+tls+"rules: [{host: shop.test, http: {paths: "+
			"[{path: /app, pathType: Prefix, backend: {service: {name: web, port: {"+choose("name: http", "number: 80")+"}}}}]}}]}")
		s.route, targets = "Ingress/web", []string{"group: networking.k8s.io, kind: Ingress, name: web"}
	default:
		protocol := map[bool]string{false: "HTTP", true: "HTTPS"}[isSecure]
		add(emissaryV3, "Listener", "l", "spec: {port: 8443, protocol: "+protocol+", securityModel: XFP, hostBinding: {namespace: {from: ALL}}}")
		add(emissaryV3, "Host", "shop", "spec: {hostname: shop.test, "+map[bool]string{false: "requestPolicy: {insecure: {action: Route}}", true: "tlsSecret: {name: tls}"}[isSecure]+"}")
		add(emissaryV3, "Mapping", "web", "spec: {hostname: shop.test, prefix: /app, rewrite: '', service: web}")
		s.route = "Mapping/web"
		targets = []string{"group: getambassador.io, kind: Mapping, name: web", "group: getambassador.io, kind: Host, name: shop"}
	}
	s.guard = choose("apiKey: {secretRef: {name: keys}}", "basicAuth: {secretRef: {name: keys}}")
	add("chancery.dev/v1alpha1", "RoutePolicy", "login", "spec: {targetRefs: [{"+choose(targets...)+"}], "+s.guard+"}")
	add("chancery.dev/v1alpha1", "RoutePolicy", "office", "spec: {targetRefs: [{"+choose(targets...)+"}], ipAllow: [192.0.2.0/24], requestHeaders: {remove: [x-role]}}")
	return s
}

// secretContent stands for the data of the Secrets, which then have test values.
const secretContent = "content of Secrets"

// leftOutKinds are the groups of objects that repositories commonly lack.
var leftOutKinds = [][]string{nil, {"Secret"}, {secretContent}, {"Service"}, {"Gateway", "GatewayClass", "IngressClass", "Listener", "Host"}}

func TestLeftOutObjectsNeverHideOpeningOrViolation(t *testing.T) {
	enterRepository(t, "rule.yaml", yamlObject("chancery.dev/v1alpha1", "Policy", "name: login", "spec: {library: require_auth}"))
	for seed := range testenv.Effort(3, 9, 300) {
		site := newGuardedSite(seed)
		openings := []guardedSite{
			site.with("RoutePolicy/login", ""),
			site.with("RoutePolicy/office", ""),
			site.edited("RoutePolicy/office", "/24", "/16"),
			site.edited("RoutePolicy/office", "x-role", "x-other"),
			site.edited("RoutePolicy/login", site.guard, site.guard+", skipAuthenticationFrom: [192.0.2.0/24]"),
			site.edited(site.route, "/app", "/"),
		}
		for _, kinds := range leftOutKinds {
			diff := func(edited guardedSite) (int, string) {
				code, out, errs := call(t, edited.without(kinds), "diff", "--access", "--envoy", "none", writeFile(t, "old.yaml", site.without(kinds)), "-")
				return code, out + errs
			}
			isServed := !slices.Contains(kinds, "Gateway")
			for i, edited := range openings {
				code, out := diff(edited)
				missesOpening := isServed && code != exitErrors
				if code == exitOK || missesOpening {
					t.Errorf("seed %d without %v: opening %d exits with %d\n%s", seed, kinds, i, code, out)
				}
			}
			harmless := []guardedSite{site.edited("Deployment/web", "1", "2")}
			if isServed {
				harmless = append(harmless, site.edited("RoutePolicy/office", "/24", "/25"), site.edited(site.route, "/app", "/app/v2"))
			}
			for i, edited := range harmless {
				if code, out := diff(edited); code != exitOK {
					t.Errorf("seed %d without %v: harmless edit %d exits with %d\n%s", seed, kinds, i, code, out)
				}
			}
			result, code := auditRoute(t, openings[0].without(kinds), site.route)
			missesOpenRoute := isServed && result != "fail"
			if result == "pass" || code == exitOK || missesOpenRoute {
				t.Errorf("seed %d without %v: the open route has the result %q, and the audit exits with %d", seed, kinds, result, code)
			}
			if result, code := auditRoute(t, site.without(kinds), site.route); isServed && (result != "pass" || code != exitOK) {
				t.Errorf("seed %d without %v: the guarded route has the result %q, and the audit exits with %d", seed, kinds, result, code)
			}
		}
	}
}

func auditRoute(t *testing.T, manifests, route string) (result string, code int) {
	t.Helper()
	code, out, errs := call(t, manifests, "policy", "audit", "--format", "json", "--from", "-,rule.yaml")
	var audit struct {
		Results []struct{ Object, Result string }
	}
	if err := json.Unmarshal([]byte(out), &audit); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	for _, one := range audit.Results {
		if one.Object == strings.Replace(route, "/", "/shop/", 1) {
			return one.Result, code
		}
	}
	t.Fatalf("the audit has no result for %s:\n%s", route, out)
	return "", code
}
