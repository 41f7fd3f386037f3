package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/healthtest"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestOwnerSeesThePolicy(t *testing.T) {
	t.Parallel()
	routes := []string{
		"Mapping app/r hostname: a.test, prefix: /m/, service: web",
		"HTTPRoute app/r parentRefs: [{name: g, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]",
		"Ingress app/r ingressClassName: c, rules: [{http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]",
	}
	for mode, want := range map[string]struct{ warns, denies bool }{
		"enforcement: dryrun": {},
		"enforcement: warn":   {warns: true},
		"onDeny: report":      {warns: true},
		"onDeny: remove":      {denies: true},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			cluster := newObserver(t, platform...)
			cluster.put(routes...)
			cluster.put("Service app/web ports: [{port: 80}]")
			w := newDeriver().refreshed(cluster.observe())
			policy := objecttest.Decode(t, "{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: tls, namespace: default}, "+
				"spec: {library: no_plaintext_upstream, "+mode+"}}")
			cluster.snapshot = cluster.snapshot.Derive([]*snapshot.Object{policy}, nil, nil)
			w.refreshed(cluster.observe())
			for _, route := range routes {
				outcome := w.wanted[cluster.decode(route).Ref]
				_, failure := outcome.failure()
				if strings.Contains(outcome.policyWarnings, "(policy tls)") != want.warns || strings.Contains(failure, "(policy tls)") != want.denies {
					t.Errorf("%s: the warning is %q, and the failure is %q", route, outcome.policyWarnings, failure)
				}
			}
		})
	}
}

func TestExpiringExceptionGivesTheRouteAnEvent(t *testing.T) {
	t.Parallel()
	for days, warns := range map[int]bool{6: true, 8: false} {
		const route, own = "Mapping app/r hostname: a.test, prefix: /m/, service: web", "{apiVersion: chancery.dev/v1alpha1, metadata: {name: tls, namespace: default}, "
		cluster := newObserver(t, platform...)
		cluster.put(route, "Service app/web ports: [{port: 80}]")
		cluster.snapshot = cluster.snapshot.Derive([]*snapshot.Object{
			objecttest.Decode(t, own+"kind: Policy, spec: {library: no_plaintext_upstream}}"),
			objecttest.Decode(t, own+"kind: PolicyException, spec: {policy: tls, target: {kind: Mapping, namespace: app, name: r}, owner: a, reason: b, "+
				"expires: '"+time.Now().AddDate(0, 0, days).Format(time.RFC3339)+"'}}"),
		}, nil, nil)
		events := newWarnings(Outcome{}, newDeriver().refreshed(cluster.observe()).wanted[cluster.decode(route).Ref])
		if strings.Contains(fmt.Sprint(events), "its exception expires at") != warns {
			t.Errorf("%d days before the expiry, got %v", days, events)
		}
	}
}

func TestCeilingGivesTheRouteAnEvent(t *testing.T) {
	t.Parallel()
	const route = "HTTPRoute app/r parentRefs: [{name: g, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}], timeouts: {request: 90s}}]"
	const ceiling = "package chancery.merge.c\n" + `resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"`
	cluster := newObserver(t, platform...)
	cluster.put(route, "Service app/web ports: [{port: 80}]",
		"RoutePolicy default/limit targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], timeouts: {request: 30s}")
	w := newDeriver().refreshed(cluster.observe())
	cluster.put(fmt.Sprintf("Policy default/c rego: %q", ceiling))
	events := newWarnings(Outcome{}, w.refreshed(cluster.observe()).wanted[cluster.decode(route).Ref])
	if len(events) != 1 || events[0].reason != reasonPolicyWarning || !strings.Contains(events[0].message, "is 30000 ms instead of 90000 ms") {
		t.Errorf("got %v", events)
	}
}

func TestRouteHasAConditionWhileItViolatesPolicies(t *testing.T) {
	t.Parallel()
	checks := healthtest.Read(t, "../../../deploy/gitops/argocd.yaml")
	own := func(kind, name, spec string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {name: %s, namespace: default}, spec: {%s}}", kind, name, spec)
	}
	policy := func(name, fields string) string {
		return own("Policy", name, "library: no_plaintext_upstream, "+fields)
	}
	for _, route := range []string{
		"Mapping app/r hostname: a.test, prefix: /m/, service: web",
		"HTTPRoute app/r parentRefs: [{name: g, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]",
	} {
		cluster := newTeams(t)
		cluster.put(route, "Service app/web ports: [{port: 80}]")
		written, w := cluster.decode(route), newDeriver()
		stored := &unstructured.Unstructured{}
		if err := stored.UnmarshalJSON(written.Raw); err != nil {
			t.Fatal(err)
		}
		stored.SetGeneration(1)
		exception := func(id, expires string) string {
			return own("PolicyException", id, fmt.Sprintf("policy: %s, target: {kind: %s, namespace: app, name: r}, owner: a, reason: b, expires: '%s'", id, written.Kind, expires))
		}
		for i, step := range []struct {
			objects []string
			writes  bool
			want    string
		}{
			{nil, true, ""},
			{[]string{policy("a", "enforcement: audit")}, false, ""},
			{[]string{policy("a", "enforcement: warn"), policy("b", "onDeny: report")}, true, "b (reported); a (warned)"},
			{[]string{exception("a", "2999-01-01T00:00:00Z"), exception("b", "2998-01-01T00:00:00Z")}, true,
				"a, b (waived); the first exception expires at 2998-01-01T00:00:00Z"},
			{[]string{exception("b", "3000-01-01T00:00:00Z")}, true, "a, b (waived); the first exception expires at 2999-01-01T00:00:00Z"},
			{[]string{policy("a", "match: {namespaces: [other]}"), policy("b", "match: {namespaces: [other]}")}, true, ""},
		} {
			for _, text := range step.objects {
				cluster.putManifest(text)
			}
			want := w.refreshed(cluster.observe()).wanted[written.Ref]
			want.Generation = 1
			patch, _, writes := w.compose(stored, written.Ref, want, cluster.snapshot)
			stored.Object["status"] = normalize(patch["status"])
			health, message := checks.ArgoWithMessage(t, written.Group, written.Kind, stored.Object)
			if health != "Healthy" || strings.TrimPrefix(message, "the route violates policies: ") != step.want || writes != step.writes {
				t.Errorf("%s, step %d: %s with %q, written: %t; want %q, written: %t", written.Kind, i, health, message, writes, step.want, step.writes)
			}
		}
	}
}

// 0.18.0 keeps the condition after a rollback, as it keeps those of other controllers.
func TestArgoOmitsTheViolationsOfAnEarlierGeneration(t *testing.T) {
	t.Parallel()
	checks := healthtest.Read(t, "../../../deploy/gitops/argocd.yaml")
	route := map[string]any{
		"kind":     "Mapping",
		"metadata": map[string]any{"generation": 2},
		"status": map[string]any{"conditions": []any{
			map[string]any{"type": policiesMet, "status": "False", "observedGeneration": 1, "message": "the route violates policies: a (warned)"},
			map[string]any{"type": ready, "status": "True", "observedGeneration": 2},
		}},
	}
	health, message := checks.ArgoWithMessage(t, "getambassador.io", "Mapping", route)
	if health != "Healthy" || message != "" {
		t.Errorf("got %s with %q, want Healthy without a message", health, message)
	}
}
