package endtoend

import (
	"cmp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/library"
)

const (
	challengePath = "/.well-known/acme-challenge/token"
	solverName    = "cm-acme-http-solver-x7k2p"
	solverID      = "shop/" + solverName + ", labels: {acme.cert-manager.io/http01-solver: 'true'}"
)

func solverRoute(path, fields string) string {
	return doc(gatewayV1, "HTTPRoute", solverID, appParent+"rules: [{matches: [{path: {type: Exact, value: "+path+"}}], "+
		"backendRefs: [{group: '', kind: Service, name: "+solverName+", namespace: shop, port: 8089, weight: 1}]"+fields+"}]")
}

func solverIngress(pathType string) string {
	return doc("networking.k8s.io/v1", "Ingress", solverID+", annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: '0.0.0.0/0,::/0'}",
		"ingressClassName: c, rules: [{host: shop.test, http: {paths: [{path: "+challengePath+", pathType: "+pathType+
			", backend: {service: {name: "+solverName+", port: {number: 8089}}}}]}}]")
}

// solverPlatform serves HTTPRoutes on port 8090 and Ingresses on port 8080.
func solverPlatform() string {
	return appPlatform() + doc("v1", "Service", solverID, "type: NodePort, ports: [{name: http, port: 8089}]") +
		doc("networking.k8s.io/v1", "IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
		doc("getambassador.io/v3alpha1", "Listener", "platform/http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
}

func solverFixture(t *testing.T) fixture {
	f := newFixture(t)
	f.paths = f.paths[1:] // The shared platform has a Host for every name.
	return f
}

func TestLibraryServesSolvers(t *testing.T) {
	t.Parallel()
	var policies string
	for _, name := range library.Names() {
		parameters := cmp.Or(map[string]string{"require_auth": "{allowed: []}", "timeouts_bounded": "{max: 1000}"}[name], "{}")
		policies += doc(chanceryV1, "Policy", "platform/"+strings.ReplaceAll(name, "_", "-"), "match: {namespaces: [shop]}, library: "+name+", parameters: "+parameters)
	}
	host := func(name string) string {
		return doc("getambassador.io/v3alpha1", "Host", "platform/h", "tlsSecret: {name: cert}, hostname: "+name)
	}
	const asOrdinary = "no-plaintext-upstream ownership-labels rate-limit-labels require-auth timeouts-bounded tls-floor"
	const rewrite = ", filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /admin}}}]"
	for name, c := range map[string]struct{ manifests, port, deniedBy string }{
		"HTTPRoute":                  {solverRoute(challengePath, ""), "8090", ""},
		"Ingress, renewal":           {solverIngress("Exact") + host("shop.test"), "8080", ""},
		"Ingress, first certificate": {solverIngress("ImplementationSpecific") + host("other.test"), "8080", ""},
		"Ingress, no Host":           {solverIngress("Exact"), "8080", ""},
		"only the label":             {solverRoute("/admin", ""), "", asOrdinary},
		"rewrite":                    {solverRoute(challengePath, rewrite), "", asOrdinary},
		"host of another team":       {solverRoute(challengePath, "") + doc(chanceryV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [other.test]"), "", "host-owner"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			active := policies
			if c.deniedBy != "" { // An enforced admission policy would hide the route from the others.
				active = strings.ReplaceAll(policies, "library:", "onDeny: report, library:")
			}
			r := solverFixture(t).evaluate(t, solverPlatform()+active+c.manifests, nil)
			if c.deniedBy == "" && !reaches(t, r.Program, "http://shop.test:"+c.port+challengePath) {
				t.Errorf("the challenge is not served:\n%s", diagnostics(r))
			}
			denies := map[string]bool{}
			for _, d := range r.Diagnostics {
				denies[d.Policy] = denies[d.Policy] || d.Code.ID == "CH-POLICY-040"
			}
			for policy := range strings.FieldsSeq(c.deniedBy) {
				if !denies[policy] {
					t.Errorf("%s does not deny the route:\n%s", policy, diagnostics(r))
				}
			}
		})
	}
}

func TestChallengeInheritsOnlyTimeouts(t *testing.T) {
	t.Parallel()
	const onGateway = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: apps}]"
	const settings = ", timeouts: {request: 7s}, retry: {}, ipAllow: [10.0.0.0/8], response: {status: 503}"
	for name, c := range map[string]struct {
		policy, own string
		millis      int64
	}{
		"Gateway":      {onGateway, "", 7000},
		"selector":     {"targetSelectors: [{namespaceSelector: {}}]", "", 7000},
		"own timeout":  {onGateway, ", timeouts: {request: 2s}", 2000},
		"failed guard": {onGateway + ", apiKey: {secretRef: {name: absent}}", ", timeouts: {request: 2s}", 2000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			policy := doc(chanceryV1, "RoutePolicy", "platform/p", c.policy+settings)
			r := solverFixture(t).evaluate(t, solverPlatform()+solverRoute(challengePath, c.own)+policy, nil)
			route := simulate(t, r.Program, "http://shop.test:8090"+challengePath).Outcomes[0].Matched
			if f := route.Forward; f == nil || f.TimeoutMillis != c.millis || f.Retry != nil || len(route.Features)+len(route.Policies) > 0 {
				t.Errorf("got %+v with %+v\n%s", route, f, diagnostics(r))
			}
		})
	}
}
