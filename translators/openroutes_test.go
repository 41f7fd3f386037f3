package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

func TestUnappliedPoliciesNameTheOpenRoutes(t *testing.T) {
	t.Parallel()
	policy := func(version, kind, namespace, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: p, namespace: %s, labels: {global: 'true'}, "+
			"annotations: {kubernetes.io/ingress.class: old}}, spec: {%s}}\n", version, kind, namespace, spec)
	}
	unknown := func(target string) string {
		return policy("example.com/v1", "AuthPolicy", "app", "targetRef: {"+target+"}")
	}
	istio := func(namespace, spec string) string {
		return policy("security.istio.io/v1", "AuthorizationPolicy", namespace, spec)
	}
	const a, both, shop = "HTTPRoute/app/a", "HTTPRoute/app/a, TCPRoute/app/db", "Ingress/app/shop"
	base := gatewayBase + clearListener + gatewayWith("{name: http, port: 8081, protocol: HTTP}, {name: tcp, port: 9000, protocol: TCP}", "") +
		routeOf("HTTPRoute", "a", "hostnames: [a.test], rules: [{name: first, "+forwardToWeb+"}]") + routeOf("TCPRoute", "db", "rules: [{backendRefs: [{name: next, port: 80}]}]") +
		manifestOf("Ingress", "shop, annotations: {"+albPrefix+"group.name: g}", ingressRule("old", "i.test", "/", "web"))
	sibling := func(annotations string) string {
		return manifestOf("Ingress", "other/b, annotations: {"+annotations+"}", ingressRule("old", "i.test", "/b", "web"))
	}
	for _, c := range []struct {
		input, want string
		serverWarns bool
	}{
		{unknown("kind: HTTPRoute, name: a, sectionName: first"), a, false},
		{unknown("kind: Gateway, name: public, sectionName: http"), a, false},
		{unknown("kind: Gateway, name: public, sectionName: tcp"), "TCPRoute/app/db", false},
		{unknown("kind: GatewayClass, name: chancery"), both, false},
		{unknown("kind: Service, name: web"), a, false},
		{unknown("kind: Gateway, name: another"), "", false},
		{unknown("kind: Deployment, name: a"), "", false},
		{unknown("kind: HTTPRoute, name: a") + policy("chancery.dev/v1alpha1", "RoutePolicy", "app",
			"targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: a}], ipAllow: [192.0.2.0/24]"), "", false},
		{policy("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "app", "targetRefs: [{kind: HTTPRoute, name: a}], basicAuth: {}") +
			policy("chancery.dev/v1alpha1", "RoutePolicy", "app", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}], ipDeny: [192.0.2.1]"), "", false}, // closed
		{istio("istio-system", ""), both, true},
		{istio("istio-system", "targetRefs: [{kind: GatewayClass, name: chancery}]"), both, true},
		{istio("app", "selector: {matchLabels: {istio: ingressgateway}}"), both, true},
		{istio("app", "selector: {matchLabels: {app: web}}"), "", false},
		{istio("app", "targetRefs: [{kind: Gateway, name: public}]"), "", false}, // closed
		{istio("istio-system", "action: AUDIT"), "", false},
		{policy("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "other", "targetSelectors: [{kind: HTTPRoute, namespaces: {from: All}}], jwt: {}"), a, true},
		{policy("configuration.konghq.com/v1", "KongClusterPlugin", "app", ""), shop, false},
		{manifestOf("IngressClass", "old", "parameters: {kind: IngressClassParams, name: p}"), shop, false},
		{sibling(traefikPrefix + "router.tls.options: mtls"), shop, false},
		{sibling(albPrefix + "group.name: g, " + albPrefix + "scheme: internal"), shop, false},
		{sibling(albPrefix + "scheme: internal"), "", false},
	} {
		f := emissary.New(emissary.Options{AdoptIngressClasses: []string{"old"}})
		front := routepolicy.New(f)
		compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), front}})
		r := compiler.Compile(load(t, "in.yaml", base+c.input))
		got := ""
		for _, d := range front.WithOpenRoutes(r.Diagnostics, r.Snapshot, r.Program, nil) {
			_, routes, _ := strings.Cut(d.Message, "these routes stay open: ")
			got += routes
		}
		serverWarns := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ATTACH-022" })
		if got != c.want || serverWarns != c.serverWarns {
			t.Errorf("got %q and %t, want %q and %t\n%s%v", got, serverWarns, c.want, c.serverWarns, c.input, r.Diagnostics)
		}
	}
}

// migrationFindings returns the objects about which WithOpenRoutes reports the code.
func migrationFindings(t *testing.T, options emissary.Options, input, code string) (objects []string) {
	f := emissary.New(options)
	front := routepolicy.New(f)
	compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), front}})
	r := compiler.Compile(load(t, "in.yaml", input))
	for _, d := range front.WithOpenRoutes(r.Diagnostics, r.Snapshot, r.Program, nil) {
		if d.Code.ID == code {
			objects = append(objects, d.Object.Name)
		}
	}
	slices.Sort(objects)
	return objects
}

func TestIgnoredClientAddressPolicyNamesTheRoutesThatReadIt(t *testing.T) {
	t.Parallel()
	object := func(version, kind, name, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: app}, spec: {%s}}\n", version, kind, name, spec)
	}
	input := gatewayBase + gatewayWith("{name: http, port: 8081, protocol: HTTP}, {name: tcp, port: 9000, protocol: TCP}", "") +
		routeOf("TCPRoute", "db", "rules: [{backendRefs: [{name: next, port: 80}]}]") +
		object("chancery.dev/v1alpha1", "RoutePolicy", "db", "targetRefs: [{group: gateway.networking.k8s.io, kind: TCPRoute, name: db}], ipAllow: [10.0.0.0/8]")
	const login = "externalAuth: {http: {url: 'http://web'}}"
	for name, guard := range map[string]string{
		"list": "ipDeny: [192.0.2.1]", "skip": login + ", skipAuthenticationFrom: [10.0.0.0/8]", "login": login,
		"limit": "localRateLimit: {requests: 1, unit: Second, perClientAddress: true}", "total": "localRateLimit: {requests: 1, unit: Second}",
	} {
		input += routeOf("HTTPRoute", name, "hostnames: ["+name+".test], rules: [{"+forwardToWeb+"}]") +
			object("chancery.dev/v1alpha1", "RoutePolicy", name, "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+name+"}], "+guard)
	}
	const onGateway = "targetRefs: [{kind: Gateway, name: public}], "
	for _, c := range []struct{ kind, spec, want string }{
		{"ClientTrafficPolicy", onGateway + "clientIPDetection: {xForwardedFor: {numTrustedHops: 1}}", "limit list skip"},
		{"ClientTrafficPolicy", onGateway + "proxyProtocol: {}", "db limit list skip"},
		{"ClientTrafficPolicy", onGateway + "enableProxyProtocol: false", ""},
		{"ClientTrafficPolicy", "targetRefs: [{kind: Gateway, name: another}], clientIPDetection: {}", ""},
		{"BackendTrafficPolicy", onGateway + "proxyProtocol: {version: V2}", ""},
		{"ListenerPolicy", onGateway + "default: {httpSettings: {xffNumTrustedHops: 2}}", "limit list skip"},
	} {
		got := migrationFindings(t, emissary.Options{}, input+object("example.com/v1", c.kind, "p", c.spec), "CH-ATTACH-102")
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s with %s: got %v, want %s", c.kind, c.spec, got, c.want)
		}
	}
}

func TestAdoptingAnUnknownControllerGivesANote(t *testing.T) {
	t.Parallel()
	class := func(version, kind, name, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {%s}}\n", version, kind, name, spec)
	}
	input := class("networking.k8s.io/v1", "IngressClass", "a", "controller: example.com/ingress") +
		class("networking.k8s.io/v1", "IngressClass", "b", "controller: traefik.io/ingress-controller") +
		class("networking.k8s.io/v1", "IngressClass", "not-adopted", "controller: example.com/ingress") +
		class("gateway.networking.k8s.io/v1", "GatewayClass", "c", "controllerName: example.com/gateway") +
		class("gateway.networking.k8s.io/v1", "GatewayClass", "d", "controllerName: gateway.envoyproxy.io/gatewayclass-controller")
	options := emissary.Options{AdoptIngressClasses: []string{"a", "b", "nginx", "missing"}, AdoptGatewayClasses: []string{"c", "d"}}
	if got := migrationFindings(t, options, input, "CH-ATTACH-103"); !slices.Equal(got, []string{"a", "c", "missing"}) {
		t.Errorf("the notes are about %v", got)
	}
}

func TestCopiedGatewayWithoutTheOldGuardsIsReported(t *testing.T) {
	t.Parallel()
	object := func(version, kind, name, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: app}, spec: {%s}}\n", version, kind, name, spec)
	}
	const v1, old, copied = "gateway.networking.k8s.io/v1", "{group: gateway.networking.k8s.io, kind: Gateway, name: old}", "{group: gateway.networking.k8s.io, kind: Gateway, name: public}"
	input := gatewayBase + gatewayWith("{name: http, port: 8081, protocol: HTTP}", "") +
		object(v1, "Gateway", "old", "gatewayClassName: other, listeners: [{name: http, port: 8082, protocol: HTTP}]") +
		object(v1, "HTTPRoute", "both", "parentRefs: [{name: old}, {name: public}], hostnames: [both.test], rules: [{"+forwardToWeb+"}]") +
		object(v1, "HTTPRoute", "new", "parentRefs: [{name: public}], hostnames: [new.test], rules: [{"+forwardToWeb+"}]")
	for policy, want := range map[string]string{
		"": "",
		object("chancery.dev/v1alpha1", "RoutePolicy", "p", "targetRefs: ["+old+"], ipAllow: [192.0.2.0/24]"):             "both",
		object("chancery.dev/v1alpha1", "RoutePolicy", "p", "targetRefs: ["+old+", "+copied+"], ipAllow: [192.0.2.0/24]"): "",
		object("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "p", "targetRefs: ["+old+"], basicAuth: {}"):           "both",
	} {
		got := migrationFindings(t, emissary.Options{AdoptGatewayClasses: []string{"other"}}, input+policy, "CH-ATTACH-104")
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %q with %s", got, want, policy)
		}
	}
}
