package policies_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// libraryCompiler returns a compiler that enforces one library policy in the namespace shop.
func libraryCompiler(t *testing.T, library string) *translators.Compiler {
	policy := parse(t, "policy.yaml", doc("chancery.dev/v1alpha1", "Policy", "/p", "match: {namespaces: [shop]}, library: "+library))
	a, front := admitter(&policies.Supply{Objects: policy}), emissary.New(emissary.Options{Namespace: "platform"})
	fronts := []translators.FrontEnd{front, gatewayapi.New(front, gatewayapi.Options{}), knative.New(front, "default"), routepolicy.New(front)}
	return translators.New(translators.Options{Admitter: a, Guardrails: a, FrontEnds: fronts})
}

// libraryDenials returns the field and message of each error.
func libraryDenials(t *testing.T, library, manifest string) string {
	t.Helper()
	var out []string
	for _, d := range libraryCompiler(t, library).Compile(snapshotOf(t, platform()+manifest)).Diagnostics {
		if d.Severity == snapshot.Error {
			out = append(out, d.Path+": "+d.Message)
		}
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

func routePolicy(kind, fields string) string {
	group := "gateway.networking.k8s.io"
	switch kind {
	case "Mapping":
		group = "getambassador.io"
	case "Ingress":
		group = "networking.k8s.io"
	}
	return doc("chancery.dev/v1alpha1", "RoutePolicy", "shop/settings", "targetRefs: [{group: "+group+", kind: "+kind+", name: x}], "+fields)
}

func TestRetryHeadersCountAsRetries(t *testing.T) {
	const on, policy = "x-envoy-retry-on: {value: 5xx}, ", ", retry_policy: {retry_on: 5xx, num_retries: 2}"
	const field, eight, unlimited = "spec.add_request_headers.x-envoy-max-retries", ": 8 retries exceed the limit of 3", ": 4294967295 retries exceed the limit of 3"
	const filters = "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: X-Envoy-Max-Retries, value: '8'}], " +
		"add: [{name: x-envoy-retry-grpc-on, value: unavailable}]}}]"
	mapping := func(headers, attempts, fields string) string {
		return shopMapping("x", "service: web, add_request_headers: {"+headers+"x-envoy-max-retries: {value: '"+attempts+"'}}"+fields)
	}
	for _, c := range []struct{ manifest, want string }{
		{mapping(on, "8", ""), field + eight},
		{mapping("", "+8", policy), field + eight},
		{mapping(on, "%REQ(x-n)%", ""), field + unlimited},
		{mapping(on, "99999999999", ""), field + unlimited},
		{mapping("", "0", ", retry_policy: {retry_on: 5xx, num_retries: 8}"), "spec.retry_policy.num_retries" + eight},
		{gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}], "+filters+"}]"), "spec.rules[0].filters[0].requestHeaderModifier" + eight},
		{gatewayRoute("GRPCRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80, "+filters+"}]}]"), "spec.rules[0].filters" + eight},
		{doc("networking.internal.knative.dev/v1alpha1", "Ingress", "shop/x",
			"rules: [{hosts: [shop.test], http: {paths: [{splits: [{serviceName: web}], appendHeaders: {x-envoy-retry-on: 5xx, x-envoy-max-retries: '8'}}]}}]"),
			"spec.rules[0].http.paths[0].splits[0].appendHeaders" + eight},
		{shopMapping("x", "service: web"+policy) + routePolicy("Mapping", "externalAuth: {http: {url: 'http://next.shop'}, responseHeaders: [x-envoy-max-retries]}"),
			"spec.retry_policy.num_retries" + unlimited},
		{mapping(on, "3", ""), ""},
		{mapping("", "8", ""), ""},
		{mapping("", "many", policy), ""},
		{shopMapping("x", "service: web, add_response_headers: {x-envoy-max-retries: {value: '8'}}"+policy), ""},
	} {
		if got := libraryDenials(t, "retries_bounded", c.manifest); got != c.want {
			t.Errorf("%sgot %q, want %q", c.manifest, got, c.want)
		}
	}
}

func TestUnlimitedTimeoutsAreDenied(t *testing.T) {
	const request, idle = ": timeout_ms 0 means no limit", ": idle_timeout_ms 0 means no limit"
	const ruleRequest, ruleIdle = ": timeouts.request 0 means no limit", ": timeouts.idle 0 means no limit"
	route := func(kind, fields string) string {
		return gatewayRoute(kind, "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}]"+fields+"}]")
	}
	http, plain := route("HTTPRoute", ""), shopMapping("x", "service: web")
	unlimitedDefault := doc(emissaryV3, "Module", "platform/ambassador", "config: {cluster_request_timeout_ms: 0}")
	for _, c := range []struct{ manifest, want string }{
		{shopMapping("x", "service: web, idle_timeout_ms: 0"), "spec.idle_timeout_ms" + idle},
		{shopMapping("x", "service: web, idle_timeout_ms: 0") + unlimitedDefault, "spec.idle_timeout_ms" + idle},
		{shopMapping("x", "service: web, timeout_ms: 0"), "spec.timeout_ms" + request},
		{http + routePolicy("HTTPRoute", "timeouts: {idle: 0s}"), "spec.rules[0]" + ruleIdle},
		{http + routePolicy("HTTPRoute", "timeouts: {request: 0s}"), "spec.rules[0].timeouts.request" + ruleRequest},
		{route("GRPCRoute", "") + routePolicy("GRPCRoute", "timeouts: {request: 0s, idle: 5s}"), "spec.rules[0]" + ruleRequest},
		{route("HTTPRoute", ", timeouts: {backendRequest: 0s}"), "spec.rules[0].timeouts.backendRequest" + ruleRequest},
		{http, ""},
		{http + routePolicy("HTTPRoute", "timeouts: {idle: 5s}"), ""},
		{route("HTTPRoute", ", timeouts: {request: 5s}") + routePolicy("HTTPRoute", "timeouts: {request: 0s}"), ""},
		{plain + unlimitedDefault, ""},
		{plain + unlimitedDefault + routePolicy("Mapping", "timeouts: {request: 5s}"), ""},
	} {
		if got := libraryDenials(t, "timeouts_bounded, parameters: {required: false}", c.manifest); got != c.want {
			t.Errorf("%sgot %q, want %q", c.manifest, got, c.want)
		}
	}
	if got := libraryDenials(t, "timeouts_bounded", plain+routePolicy("Mapping", "timeouts: {request: 3s}")); got != "" {
		t.Errorf("a RoutePolicy that sets the default timeout: %s", got)
	}
}

// These RoutePolicies give the route equal timeouts, but only one of them asks for an unlimited request.
func TestRoutePolicyChangeEvaluatesTimeoutsAgain(t *testing.T) {
	c := libraryCompiler(t, "timeouts_bounded, parameters: {required: false}")
	s := snapshotOf(t, platform()+gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}]}]"))
	for _, step := range [][2]string{{"idle: 5s", ""}, {"idle: 5s, request: 0s", "x spec.rules[0].timeouts.request error"}, {"idle: 5s", ""}} {
		s = s.Derive(parse(t, "step.yaml", routePolicy("HTTPRoute", "timeouts: {"+step[0]+"}")), nil, nil)
		if got := decisions(c.Compile(s)); got != step[1] {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
}

func TestTimeoutHeaderCountsAsTimeout(t *testing.T) {
	const field = "spec.add_request_headers.x-envoy-upstream-rq-timeout-ms: timeout_ms "
	for _, c := range []struct{ timeout, header, want string }{
		{"1000", "0", field + "0 means no limit"},
		{"1000", "%REQ(x-n)%", field + "0 means no limit"},
		{"1000", "90000", field + "90000 is above 60000"},
		{"90000", "1000", "spec.timeout_ms: timeout_ms 90000 is above 60000"},
		{"1000", "2000", ""},
		{"1000", "long", ""},
	} {
		manifest := shopMapping("x", "service: web, timeout_ms: "+c.timeout+", add_request_headers: {x-envoy-upstream-rq-timeout-ms: {value: '"+c.header+"'}}")
		if got := libraryDenials(t, "timeouts_bounded", manifest); got != c.want {
			t.Errorf("%sgot %q, want %q", manifest, got, c.want)
		}
	}
}
