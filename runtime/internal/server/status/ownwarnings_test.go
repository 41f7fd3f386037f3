package status

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestExceptionShowsItsStateAndStaysHealthy(t *testing.T) {
	t.Parallel()
	const own = "{apiVersion: chancery.dev/v1alpha1, metadata: {name: tls, namespace: default, uid: u, generation: 1}, "
	for name, c := range map[string]struct{ policy, target, year, want string }{
		"active":            {"tls", "r", "2999", "Active"},
		"expired":           {"tls", "r", "2000", "Expired"},
		"unknown policy":    {"tsl", "r", "2999", "NoEffect"},
		"misspelled target": {"tls", "s", "2999", "NoEffect"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newObserver(t, platform...)
			cluster.put("Mapping app/r hostname: a.test, prefix: /m/, service: web", "Service app/web ports: [{port: 80}]")
			exception := objecttest.Decode(t, own+"kind: PolicyException, spec: {policy: "+c.policy+", owner: a, reason: b, "+
				"target: {kind: Mapping, namespace: app, name: "+c.target+"}, expires: '"+c.year+"-01-01T00:00:00Z'}}")
			policy := objecttest.Decode(t, own+"kind: Policy, spec: {library: no_plaintext_upstream}}")
			cluster.snapshot = cluster.snapshot.Derive([]*snapshot.Object{policy, exception}, nil, nil)
			want := newDeriver().refreshed(cluster.observe()).wanted[exception.Ref]
			o := &unstructured.Unstructured{Object: map[string]any{"kind": exception.Kind}}
			o.SetGeneration(1)
			patch, _, _ := compose(o, exception.Ref, want, time.Now())
			o.Object["status"] = patch["status"]
			conditions := parseConditions(patch["status"].(map[string]any))
			if last := conditions[len(conditions)-1]; last.Type != active || last.Reason != c.want || needsWarning(exception.Ref, want) == (c.want == "Active") {
				t.Errorf("got %v and the Event %q, want the reason %s", conditions, want.ownWarnings, c.want)
			}
			if argo := argoHealth(t, exception.Ref, o); argo != "Healthy" || !fluxCurrent(t, exception.Ref, o) {
				t.Errorf("the health has changed; Argo CD reports %s", argo)
			}
		})
	}
}

func TestLoweredBufferGivesTheRouteAnEvent(t *testing.T) {
	t.Parallel()
	const route = "HTTPRoute app/r parentRefs: [{name: g, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]"
	cluster, w := newObserver(t, platform...), newDeriver()
	cluster.put(route, "Service app/web ports: [{port: 80}]",
		"RoutePolicy app/p targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r}], "+
			"bodyLimit: {maxBytes: 4000000, buffer: true}")
	for _, step := range []struct{ limit, want string }{
		{"", ""},
		{"maxBufferedBytes: 1000", "lowered from 4000000 to 1000 bytes"},
		{"maxBufferedBytes: 2000", "lowered from 4000000 to 2000 bytes"},
		{"maxBufferedBytes: 4000000", ""},
	} {
		tenant := objecttest.Decode(t, "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: app}, "+
			"spec: {owner: a, namespaces: [app], hosts: [a.test], "+step.limit+"}}")
		cluster.snapshot = cluster.snapshot.Derive([]*snapshot.Object{tenant}, nil, nil)
		got := w.refreshed(cluster.observe()).wanted[cluster.decode(route).Ref].ownWarnings
		if !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
			t.Errorf("with %q, the Event is %q, want %q", step.limit, got, step.want)
		}
	}
}

func TestStatusNamesAnInheritedGuard(t *testing.T) {
	t.Parallel()
	const parent, web = "parentRefs: [{name: g, namespace: default}]", "backendRefs: [{name: web, port: 80}]"
	cluster, w := newObserver(t, platform...), newDeriver()
	cluster.put("Service app/web ports: [{port: 80}]",
		"HTTPRoute app/main "+parent+", rules: [{"+web+"}]",
		"HTTPRoute app/canary "+parent+", rules: [{matches: [{headers: [{name: x-canary, value: a}]}], "+web+"}]")
	canary := snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: "HTTPRoute", Namespace: "app", Name: "canary"}
	if got := w.refreshed(cluster.observe()).wanted[canary].Warnings; got != "" {
		t.Errorf("without a guard, the status has %q", got)
	}
	cluster.put("RoutePolicy app/p targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: main}], ipAllow: [10.0.0.0/8]")
	if got := w.refreshed(cluster.observe()).wanted[canary].Warnings; !strings.Contains(got, "CH-ATTACH-721") {
		t.Errorf("the status has %q, want the note about the inherited guard", got)
	}
}
