package status

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// newAdoptingObserver has the Gateways "g" of its own class, "adopted" and "foreign".
func newAdoptingObserver(t *testing.T) *observer {
	cluster := newObserver(t, platform...)
	s := &settings.Settings{AmbassadorID: "default", Namespace: "default", Tenancy: "enforce", AdoptGatewayClasses: "theirs", AdoptIngressClasses: "theirs"}
	cluster.evaluator.Compiler = evaluate.Config{Settings: s, Point: "compile"}.NewCompiler()
	cluster.put("Service app/web ports: [{port: 80}]",
		"Gateway default/adopted gatewayClassName: theirs, listeners: [{name: http, port: 8082, protocol: HTTP, "+allNamespaces+"}]",
		"Gateway default/foreign gatewayClassName: other, listeners: [{name: http, port: 8083, protocol: HTTP, "+allNamespaces+"}]")
	return cluster
}

func routeOn(gateway string) string {
	return fmt.Sprintf("HTTPRoute app/%s parentRefs: [{name: %[1]s, namespace: default}], hostnames: [a.test], rules: [{backendRefs: [{name: web, port: 80}]}]", gateway)
}

func TestPolicyReportHasTheViolationsOfAdoptedRoutes(t *testing.T) {
	t.Parallel()
	const policy = "Policy default/tls library: no_plaintext_upstream, "
	for object, want := range map[string][]string{
		policy + "onDeny: remove":       {"adopted tls fail", "ingress tls fail"},
		policy + "onDeny: keepLastGood": {"adopted tls fail", "ingress tls fail"},
		policy + "onDeny: report":       {"adopted tls fail", "g tls fail", "ingress tls fail"},
		policy + "enforcement: warn":    {"adopted tls warn", "ingress tls warn"},

		"Tenant /app owner: o, namespaces: [app], hosts: [b.test]": {"adopted tenancy fail", "ingress tenancy fail"},
		"Tenant /app owner: o, namespaces: [app], hosts: [a.test]": nil,
	} {
		t.Run(object, func(t *testing.T) {
			t.Parallel()
			cluster := newAdoptingObserver(t)
			cluster.put(object, routeOn("g"), routeOn("adopted"), routeOn("foreign"), "Ingress app/ingress ingressClassName: theirs, "+
				"rules: [{host: a.test, http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]")
			report := policyReports(cluster.observe())["app"]
			var got []string
			for _, r := range report.Results {
				got = append(got, fmt.Sprint(r.Resources[0]["name"], " ", r.Policy, " ", r.Result))
			}
			slices.Sort(got)
			if !slices.Equal(got, want) || report.Summary.Fail+report.Summary.Warn != len(want) {
				t.Errorf("got %q with %+v, want %q", got, report.Summary, want)
			}
		})
	}
}

func TestCeilingDoesNotCountTheRoutesOfOtherControllers(t *testing.T) {
	t.Parallel()
	const ceiling = "package chancery.merge.c\n" + `resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"`
	cluster := newAdoptingObserver(t)
	cluster.put(fmt.Sprintf("Policy default/c match: {kinds: [HTTPRoute]}, rego: %q", ceiling),
		routeOn("g"), routeOn("adopted"), routeOn("foreign"), routeOn("missing"),
		"RoutePolicy default/limit targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], timeouts: {request: 30s}")
	o := cluster.observe()
	if got, want := *coverage.Of(o.Result, o.Findings).Policies["c"].Counts(), (coverage.Counts{Matched: 3, Skipped: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
