package policies_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func policyCompiler(supply *policies.Supply) *translators.Compiler {
	return compiler(admitter(supply))
}

// printing returns a policy that warns with the value of an expression. kind is route, host or admission.
func printing(kind, expression string) string {
	return fmt.Sprintf("package chancery.%s.p\n\nwarn contains sprintf(\"%%v\", [%s])\n", kind, expression)
}

// printed returns the distinct messages of policies about objects named x, without quotes.
func printed(r *translators.Result) string {
	var out []string
	for _, d := range r.Diagnostics {
		if strings.HasPrefix(d.Code.ID, "CH-POLICY") && d.Severity != snapshot.Info && (d.Object.Name == "x" || d.Severity == snapshot.Error) {
			out = append(out, strings.ReplaceAll(d.Message, `"`, ""))
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), "; ")
}

func httpRoute(kind, fields string) string {
	return gatewayRoute(kind, "shop/x", "http", "hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]"+fields+"}]")
}

func knativeIngress(fields string) string {
	return doc("networking.internal.knative.dev/v1alpha1", "Ingress", "shop/x", "rules: [{hosts: [shop.test], http: {paths: [{splits: [{serviceName: web}]"+fields+"}]}}]")
}

func platformModule(config string) string {
	return doc(emissaryV3, "Module", "platform/ambassador", "config: {"+config+"}")
}

func TestTrafficFieldsOfEveryAPI(t *testing.T) {
	const cors, breaker = "[input.route.cors[k] | some k in [`origins`, `any_origin`, `credentials`, `methods`]]", "[input.route.circuit_breaker[k] | some k in [`configured`, `max_connections`, `max_retries`]]"
	const balancer, parents = "input.route.load_balancer", "[[p.kind, p.gateway, p.listener, p.port] | some p in input.route.parents]"
	const hashed = "{hash: [{name: x-user, type: header}], policy: maglev}"
	defaults := platformModule("cors: {origins: ['*']}, circuit_breakers: [{max_connections: 5}]")
	anIngress, stream := ingressTo("shop/x", "shop.test", "web"), "rules: [{backendRefs: [{name: web, port: 80}]}]"
	allowing := func(origin string) string {
		return httpRoute("HTTPRoute", ", filters: [{type: CORS, cors: {allowOrigins: ['"+origin+"']}}]")
	}
	for expression, cases := range map[string][][2]string{
		cors: {
			{shopMapping("x", "service: web, cors: {origins: ['https://a.test'], methods: [GET, PUT], credentials: true}"), "[[https://a.test], false, true, [GET, PUT]]"},
			{httpRoute("HTTPRoute", ", filters: [{type: CORS, cors: {allowOrigins: ['https://a.test'], allowMethods: [GET, PUT], allowCredentials: true}}]"), "[[https://a.test], false, true, [GET, PUT]]"},
			{anIngress + defaults, "[[*], true, false, []]"},
			{httpRoute("GRPCRoute", "") + defaults, "[[*], true, false, []]"},
			{anIngress, "[]"},
			{httpRoute("HTTPRoute", "") + defaults + routePolicy("HTTPRoute", "cors: {allowOrigins: ['https://a.test'], allowMethods: [put]}"), "[[https://a.test], false, false, [PUT]]"},
		},
		`[input.route.compression, object.get(input.route, "body_limit_bytes", 0)]`: {
			{anIngress, "[[], 0]"},
			{anIngress + platformModule("gzip: {}, buffer: {max_request_bytes: 9}"), "[[gzip], 9]"},
			{httpRoute("HTTPRoute", "") + routePolicy("HTTPRoute", "compression: {}, bodyLimit: {maxBytes: 7}"), "[[br, gzip], 7]"},
			{httpRoute("HTTPRoute", "") + routePolicy("HTTPRoute", "compression: {disabled: true}, bodyLimit: {maxBytes: 70}") +
				platformModule("gzip: {}, buffer: {max_request_bytes: 9}"), "[[], 9]"},
		},
		"input.route.cors.any_origin": {
			{allowing("https://*"), "true"}, {allowing("http://*"), "true"}, {allowing("https://*:8443"), "true"},
			{allowing("https://*.a.test"), "false"}, {allowing("https://*.example"), "false"},
		},
		"input.route.upgrades": {{shopMapping("x", "service: web, allow_upgrade: [WebSocket]"), "[websocket]"}, {shopMapping("x", "service: web"), "[]"}},
		breaker: {
			{anIngress, "[false, 1024, 3]"},
			{gatewayRoute("TCPRoute", "shop/x", "tcp", stream) + defaults, "[true, 5, 3]"},
			{httpRoute("HTTPRoute", "") + routePolicy("HTTPRoute", "circuitBreaker: {maxConnections: 7}"), "[true, 7, 3]"},
			{shopMapping("x", "service: web, priority: high, circuit_breakers: [{max_connections: 1}, {priority: high, max_connections: 9}]"), "[true, 9, 3]"},
			{shopMapping("x", "service: web, circuit_breakers: [{priority: high, max_connections: 9}]"), "[false, 1024, 3]"},
		},
		balancer: {
			{shopMapping("x", "service: web, resolver: endpoint, load_balancer: {policy: maglev, header: X-User}"), hashed},
			{httpRoute("GRPCRoute", "") + routePolicy("GRPCRoute", "loadBalancer: {type: Maglev, header: X-User}"), hashed},
			{httpRoute("HTTPRoute", "") + routePolicy("HTTPRoute", "sessionPersistence: {cookie: s}"), "{hash: [], policy: round_robin, session_persistence: {name: s, type: cookie}}"},
		},
		parents: {
			{anIngress, "[[Listener, , http, 8080], [Listener, , https, 8443]]"},
			{httpRoute("HTTPRoute", ""), "[[Gateway, platform/gw, http, 9080]]"},
			{gatewayRoute("TLSRoute", "shop/x", "tls", "hostnames: [shop.test], "+stream), "[[Gateway, platform/gw, tls, 9444]]"},
			{gatewayRoute("UDPRoute", "shop/x", "udp", stream), "[[Gateway, platform/gw, udp, 9001]]"},
			{doc(gatewayV1, "Gateway", "platform/open", "gatewayClassName: c, allowedListeners: {namespaces: {from: All}}, listeners: [{name: a, port: 7000, protocol: HTTP}]") +
				doc(gatewayV1, "ListenerSet", "shop/set", "parentRef: {name: open, namespace: platform}, listeners: [{name: b, port: 7001, protocol: HTTP}]") +
				doc(gatewayV1, "HTTPRoute", "shop/x", "parentRefs: [{kind: ListenerSet, name: set}], "+stream), "[[ListenerSet, platform/open, b, 7001]]"},
		},
	} {
		c := policyCompiler(rules("p.rego", printing("route", expression)))
		for _, one := range cases {
			if got := printed(c.Compile(snapshotOf(t, platform()+one[0]))); got != one[1] {
				t.Errorf("%s%s is %s, want %s", one[0], expression, got, one[1])
			}
		}
	}
}

// Each case edits only an object that the evaluated one depends on.
func TestEditsOfOtherObjectsReachPolicies(t *testing.T) {
	secret := func(c testenv.Certificate) string {
		cert, key := c.Issue()
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: own, namespace: shop}, data: {tls.crt: %s, tls.key: %s}}\n",
			base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
	}
	namespace := func(tier string) string {
		return "---\n{apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {a.test/tier: " + tier + "}}}\n"
	}
	gateway := func(listener string) string {
		return doc(gatewayV1, "Gateway", "shop/own", "gatewayClassName: c, listeners: [{name: "+listener+", port: 7000, protocol: HTTP}, {name: tcp-"+listener+", port: 7001, protocol: TCP}]")
	}
	const certificate = "[[c.secret, c.issuer, c.names, c.key_type, c.key_bits, c.validity_days > 365] | some c in input.host.tls.certificate_details]"
	const tier, onOwn = "input.namespace.annotations[`a.test/tier`]", "parentRefs: [{name: own}], rules: [{backendRefs: [{name: web, port: 80}]}]"
	certificates := [][2]string{
		{secret(testenv.Certificate{Names: []string{"shop.test"}}), "[[shop/own, CN=shop.test, [shop.test], ECDSA, 256, true]]"},
		{secret(testenv.Certificate{Names: []string{"ca.test", "shop.test"}, RSA: true}), "[[shop/own, CN=ca.test, [ca.test, shop.test], RSA, 2048, true]]"},
	}
	tiers, plain := [][2]string{{namespace("gold"), "gold"}, {namespace("iron"), "iron"}}, shopMapping("x", "service: web")
	for _, c := range []struct {
		kind, expression, object string
		edits                    [][2]string
	}{
		{"host", certificate, doc(emissaryV3, "Host", "shop/x", "hostname: shop.test, tlsSecret: {name: own}"), certificates},
		{"host", certificate, doc(gatewayV1, "Gateway", "shop/x", "gatewayClassName: c, listeners: [{name: a, port: 7443, protocol: HTTPS, tls: {certificateRefs: [{name: own}]}}]"), certificates},
		{"route", tier, plain, tiers},
		{"admission", tier, plain, tiers},
		{"route", "input.route.parents[0].listener", doc(gatewayV1, "HTTPRoute", "shop/x", onOwn) + doc(gatewayV1, "TCPRoute", "shop/x", onOwn),
			[][2]string{{gateway("a"), "a; tcp-a"}, {gateway("b"), "b; tcp-b"}}},
		{"route", "[c.kind | some c in data.chancery.index.host_claims[`shop.test`]; c.name == `w`]", plain, [][2]string{
			{ingressTo("bank/w", "SHOP.test", "web"), "[Ingress]"},
			{gatewayRoute("GRPCRoute", "bank/w", "http", "hostnames: [shop.test]"), "[GRPCRoute]"},
			{gatewayRoute("GRPCRoute", "bank/w", "http", "hostnames: [bank.test]"), "[]"},
			{doc(emissaryV3, "TCPMapping", "bank/w", "port: 7000, host: shop.test, service: web"), "[TCPMapping]"},
		}},
	} {
		compiler, base := policyCompiler(rules("p.rego", printing(c.kind, c.expression))), snapshotOf(t, platform()+c.object)
		for _, edit := range c.edits {
			if got := printed(compiler.Compile(base.Derive(parse(t, "edit.yaml", edit[0]), nil, nil))); got != edit[1] {
				t.Errorf("%s%s is %s, want %s", c.object, c.expression, got, edit[1])
			}
		}
	}
}

const shopTenant = "---\n{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [shop.test]}}\n"

func TestTenantSeesOnlyItsHostClaims(t *testing.T) {
	rego := "package chancery.tenants.shop.p\n\nwarn contains sprintf(\"%s %s\", [name, c.namespace]) if {\n\tsome name, claims in data.chancery.index.host_claims\n\tsome c in claims\n}\n"
	manifest := platform() + shopTenant + doc("chancery.dev/v1alpha1", "Policy", "shop/p", fmt.Sprintf("rego: %q", rego)) +
		shopMapping("x", "service: web") + ingressTo("bank/w", "shop.test", "web") + ingressTo("bank/z", "bank.test", "web")
	if got := printed(policyCompiler(nil).Compile(snapshotOf(t, manifest))); got != "shop.test shop" {
		t.Errorf("got %s", got)
	}
}

func TestDefaultTimeoutHoldsForEveryAPI(t *testing.T) {
	supply := rules("p.rego", printing("route", "input.route.timeout_ms"))
	supply.Objects = parse(t, "policy.yaml", doc("chancery.dev/v1alpha1", "Policy", "/d", "library: default_timeout, writes: [spec.timeout_ms], parameters: {timeout_ms: 7000}"))
	c := policyCompiler(supply)
	for _, one := range [][2]string{
		{shopMapping("x", "service: web"), "7000"},
		{shopMapping("x", "service: web") + routePolicy("Mapping", "timeouts: {request: 1m}"), "7000"},
		{shopMapping("x", "service: web, timeout_ms: 0"), "0"},
		{ingressTo("shop/x", "shop.test", "web"), "7000"},
		{httpRoute("HTTPRoute", "}, {matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}], timeouts: {request: 0s}"), "0; 7000"},
		{httpRoute("GRPCRoute", "") + platformModule("cluster_request_timeout_ms: 100"), "7000"},
		{httpRoute("GRPCRoute", "") + routePolicy("GRPCRoute", "timeouts: {request: 1m}"), "60000"},
		{knativeIngress(""), "7000"},
		{knativeIngress(", timeout: 15s"), "15000"},
	} {
		if got := printed(c.Compile(snapshotOf(t, platform()+one[0]))); got != one[1] {
			t.Errorf("%sgot %s, want %s", one[0], got, one[1])
		}
	}
	invalid := gatewayRoute("GRPCRoute", "shop/x, annotations: {chancery.dev/default-timeout-ms: 5s}", "http", "rules: [{}]")
	if found := policyCompiler(nil).Compile(snapshotOf(t, platform()+invalid)).Diagnostics; !slices.Contains(codes(found), "CH-ATTACH-030") {
		t.Errorf("no warning about an invalid annotation:\n%s", lines(found))
	}
}

func TestGuardrailsSeeTheTimeoutOfAnIngress(t *testing.T) {
	c := policyCompiler(rules("p.rego", printing("route", "[input.route.timeout_ms, input.route.timeout_omitted]")))
	site := platform() + doc("networking.k8s.io/v1", "IngressClass", "/own", "controller: chancery.dev/ingress-controller") +
		doc("networking.k8s.io/v1", "Ingress", "shop/x", "ingressClassName: own, "+
			"rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]")
	const likeHTTPRoute = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: platform}, " +
		"data: {defaults.yaml: 'ingressDefaults: HTTPRoute'}}\n"
	const longTry = "retry: {perTryTimeout: 1h}"
	for _, one := range []struct{ name, objects, want string }{
		{"default", "", "[30000, false]"},
		{"no retries", routePolicy("Ingress", "retry: {attempts: 0}"), "[30000, false]"},
		{"retries", routePolicy("Ingress", "retry: {attempts: 2}"), "[30000, false]"},
		{"conditions that repeat a slow POST", routePolicy("Ingress", "retry: {conditions: [5xx]}"), "[0, true]"},
		{"long try", routePolicy("Ingress", longTry), "[3600000, false]"},
		{"long try within a timeout", routePolicy("Ingress", longTry+", timeouts: {request: 3s}"), "[3000, false]"},
		{"ingressDefaults", likeHTTPRoute, "[0, true]"},
		{"ingressDefaults and a long try", likeHTTPRoute + routePolicy("Ingress", longTry), "[0, true]"},
		{"ingressDefaults and a written 0", likeHTTPRoute + routePolicy("Ingress", "timeouts: {request: 0s}"), "[0, false]"},
		{"ingressDefaults and a timeout", likeHTTPRoute + routePolicy("Ingress", "timeouts: {request: 9s}"), "[9000, false]"},
	} {
		t.Run(one.name, func(t *testing.T) {
			if got := printed(c.Compile(snapshotOf(t, site+one.objects))); got != one.want {
				t.Errorf("got %s, want %s", got, one.want)
			}
		})
	}
}

func TestGuardrailsSeeThatAnHTTPRouteRetriesResets(t *testing.T) {
	c := policyCompiler(rules("p.rego", printing("route", "input.route.retries.on")))
	got := printed(c.Compile(snapshotOf(t, platform()+httpRoute("HTTPRoute", ", retry: {attempts: 2}"))))
	if got != "[connect-failure, refused-stream, reset]" {
		t.Errorf("got %s", got)
	}
}

func TestCeilingsHoldForEveryAPI(t *testing.T) {
	c := policyCompiler(rules("p.rego", printing("route", "[input.route.timeout_ms, object.get(input.route, [`retries`, `attempts`], 0)]"), "m.rego",
		`package chancery.merge.m

resolve := {"fields": {"spec.timeout_ms": "parent-ceiling", "spec.retry_policy.num_retries": "parent-ceiling"}} if input.kind == "Defaults"`))
	const lowered = "timeouts.request is 7000 ms instead of %d ms, as Module/platform/ambassador sets"
	ceiling, slow := platformModule("cluster_request_timeout_ms: 7000"), httpRoute("HTTPRoute", ", timeouts: {request: 2m}")
	for _, one := range [][2]string{
		{slow + shopTenant + ceiling, "[7000, 0]; " + fmt.Sprintf(lowered, 120000)},
		{slow + shopTenant + platformModule("cluster_request_timeout_ms: 200000"), "[120000, 0]"},
		{slow + ceiling, "[120000, 0]"},
		{httpRoute("HTTPRoute", ", timeouts: {request: 0s}") + shopTenant + ceiling, "[7000, 0]; " + fmt.Sprintf(lowered, 0)},
		{httpRoute("HTTPRoute", ", timeouts: {request: 1s}") + shopTenant + ceiling, "[1000, 0]"},
		{knativeIngress(", timeout: 1m") + shopTenant + ceiling, "[7000, 0]; " + fmt.Sprintf(lowered, 60000)},
		{httpRoute("HTTPRoute", ", retry: {attempts: 9}") + shopTenant + platformModule("retry_policy: {retry_on: 5xx, num_retries: 2}"),
			"[0, 2]; retry.attempts is 2 instead of 9, as Module/platform/ambassador sets"},
	} {
		if got := printed(c.Compile(snapshotOf(t, platform()+one[0]))); got != one[1] {
			t.Errorf("%sgot %s, want %s", one[0], got, one[1])
		}
	}
}

func TestTimeoutAnnotationDoesNotApplyToMapping(t *testing.T) {
	mapping := doc(emissaryV3, "Mapping", "shop/x, annotations: {chancery.dev/default-timeout-ms: '999999'}", "hostname: shop.test, prefix: /, service: web")
	c := policyCompiler(rules("p.rego", printing("route", "input.route.timeout_ms")))
	r := c.Compile(snapshotOf(t, platform()+mapping+shopTenant+platformModule("cluster_request_timeout_ms: 4000")))
	if got := printed(r); got != "4000" || !slices.Contains(codes(r.Diagnostics), "CH-ATTACH-030") {
		t.Errorf("got %s, want 4000 and a warning:\n%s", got, lines(r.Diagnostics))
	}
}

func TestCircuitBreakerCeilingBoundsMapping(t *testing.T) {
	c := policyCompiler(rules("p.rego", printing("route", "[input.route.circuit_breaker.max_connections, input.route.circuit_breaker.max_requests]"), "m.rego",
		`package chancery.merge.m

resolve := {"fields": {"spec.circuit_breakers.max_connections": "parent-ceiling"}} if input.kind == "Defaults"`))
	const ceiling, high = "{max_connections: 77}", "priority: high, circuit_breakers: [{priority: high, max_connections: 99999}]"
	for _, one := range []struct {
		module, mapping, want string
		warns                 bool
	}{
		{ceiling, "circuit_breakers: [{max_connections: 99999}]", "[77, 1024]", true},
		{ceiling, "circuit_breakers: [{max_connections: 7, max_requests: 5000}]", "[7, 5000]", false},
		{ceiling, "circuit_breakers: [{max_requests: 5}]", "[77, 5]", true},
		{ceiling, "circuit_breakers: []", "[77, 1024]", true},
		{ceiling, "circuit_breakers: [{priority: high, max_connections: 7}]", "[77, 1024]", true},
		{ceiling, "priority: high, circuit_breakers: [{max_connections: 7}]", "[77, 1024]", true},
		{ceiling, "priority: high", "[77, 1024]", true},
		{ceiling, "priority: default", "[77, 1024]", false},
		{ceiling, high, "[77, 1024]", true},
		{ceiling + ", {priority: high, max_connections: 200}", high, "[200, 1024]", true},
	} {
		r := c.Compile(snapshotOf(t, platform()+shopTenant+platformModule("circuit_breakers: ["+one.module+"]")+shopMapping("x", "service: web, "+one.mapping)))
		got, _, _ := strings.Cut(printed(r), "; ")
		if got != one.want || slices.Contains(codes(r.Diagnostics), "CH-POLICY-073") != one.warns {
			t.Errorf("%+v: got %s\n%s", one, got, lines(r.Diagnostics))
		}
	}
	for _, step := range []struct {
		module string
		want   uint32
	}{{ceiling, 77}, {"{max_connections: 200}", 200}, {"{max_connections: 200000}", 99999}} {
		stream := doc("getambassador.io/v3alpha1", "TCPMapping", "shop/x", "port: 9000, service: web, circuit_breakers: [{max_connections: 99999}]")
		r := c.Compile(snapshotOf(t, platform()+shopTenant+platformModule("circuit_breakers: ["+step.module+"]")+stream))
		i := slices.IndexFunc(r.Program.Clusters, func(x *ir.Cluster) bool { return len(x.Origins) > 0 && x.Origins[0].Kind == "TCPMapping" })
		if i < 0 || *r.Program.Clusters[i].CircuitBreakers[0].MaxConnections != step.want {
			t.Errorf("the TCPMapping's limit is not %d\n%s", step.want, lines(r.Diagnostics))
		}
	}
	// A rule that rejects overrides does not concern a Mapping that only has a high priority.
	c = policyCompiler(rules("p.rego", printing("route", "input.route.circuit_breaker.max_connections"), "m.rego", `package chancery.merge.m

resolve := {"reject": [{"id": c.id, "msg": "override"} | some c in input.claims; c.tenant == "shop"]} if input.kind == "Defaults"`))
	manifest := platform() + shopTenant + platformModule("circuit_breakers: ["+ceiling+"]") + shopMapping("x", "service: web, priority: high")
	if got := printed(c.Compile(snapshotOf(t, manifest))); got != "1024" {
		t.Errorf("got %s, want 1024", got)
	}
}

func TestMutationWithoutEffectIsReported(t *testing.T) {
	const warning = "CH-POLICY-069"
	plain := shopMapping("x", "service: web")
	for _, c := range []struct{ object, op, path, value, want string }{
		{httpRoute("HTTPRoute", ""), "default", "spec.timeout_ms", "5", warning},
		{ingressTo("shop/x", "shop.test", "web"), "set", "spec.rules[0].timeout", "5", warning},
		{plain, "remove", "spec.bypas_auth", "0", warning},
		{plain, "remove", "metadata.labels.app.kubernetes.io/name", "0", warning},
		{plain, "set", "spec.retry_policy", `{"retry_on": "5xx", "retries": 1}`, "CH-POLICY-064 " + warning},
		{plain, "remove", "spec.bypass_auth", "0", ""},
		{plain, "set", "/metadata/labels/app.kubernetes.io~1name", `"a"`, "CH-POLICY-064"},
		{plain, "set", "/metadata/labels/app.kubernetes.io~1part-of", `"a"`, "CH-POLICY-060"},
		{httpRoute("HTTPRoute", ""), "default", "spec.rules[0].timeouts.request", `"5s"`, "CH-POLICY-064"},
	} {
		rego := fmt.Sprintf("# METADATA\n# custom:\n#   writes: [spec, metadata.labels.app, metadata.labels.app.kubernetes.io/name]\n"+
			"package chancery.admission.m\n\nmutate contains {\"op\": %q, \"path\": %q, \"value\": %s}\n", c.op, c.path, c.value)
		_, found := admitter(rules("m.rego", rego)).Admit(snapshotOf(t, c.object))
		if got := strings.Join(slices.Sorted(slices.Values(codes(found))), " "); got != c.want {
			t.Errorf("%s %s: got %q, want %q\n%s", c.op, c.path, got, c.want, lines(found))
		}
	}
}
