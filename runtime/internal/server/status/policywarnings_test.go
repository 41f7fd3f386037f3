package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
