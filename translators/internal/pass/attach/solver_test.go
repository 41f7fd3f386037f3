package attach

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var ingressRef = snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress", Namespace: "app", Name: "shop"}

const challengePath = "/.well-known/acme-challenge/token"

func TestOnlyTheSolversPathSkipsTheGuardsOfItsIngress(t *testing.T) {
	t.Parallel()
	path := func(backend string) string {
		return `{"path": "` + challengePath + `", "pathType": "Exact", "backend": {` + backend + `}}`
	}
	paths := []string{
		path(`"service": {"name": "cm-acme-http-solver-x", "port": {"number": 8089}}`),
		path(`"service": {"name": "web", "port": {"number": 80}}`),
		path(`"resource": {"kind": "Bucket", "name": "files"}`),
	}
	raw := []byte(`{"spec": {"rules": [{"http": {"paths": [` + strings.Join(paths, ",") + `]}}, {"host": "shop.test"}]}}`)
	otherGroup, deleted := ingressRef, ingressRef
	otherGroup.Group = "example.com"
	deleted.Name = "deleted"
	route := func(part string, origins ...ir.Origin) *ir.Route {
		r := forwarding(ir.PathExact, challengePath, origins...)
		r.Name = irname.Route(origins[0], part)
		return r
	}
	solver := route("0-0", ingressRef)
	// A Wasm module can give its route any name and origins.
	for name, c := range map[string]struct {
		route *ir.Route
		want  bool
	}{
		"the solver":           {solver, true},
		"another Service":      {route("0-1", ingressRef), false},
		"a resource backend":   {route("0-2", ingressRef), false},
		"a missing path":       {route("0-3", ingressRef), false},
		"a rule without paths": {route("1-0", ingressRef), false},
		"a missing rule":       {route("2-0", ingressRef), false},
		"a negative index":     {route("-1-0", ingressRef), false},
		"another name":         {route("default", ingressRef), false},
		"a second origin":      {route("0-0", ingressRef, mappingRef), false},
		"a deleted Ingress":    {route("0-0", deleted), false},
		"another group":        {route("0-0", otherGroup), false},
		"another path":         {with(solver, func(r *ir.Route) { r.Match.Path = "/admin" }), false},
		"a canary":             {with(solver, func(r *ir.Route) { r.Split = []ir.Origin{ingressRef, canaryRef} }), false},
	} {
		t.Run(name, func(t *testing.T) {
			p := passWith(&snapshot.Object{Ref: ingressRef, APIVersion: "networking.k8s.io/v1", Raw: raw},
				&snapshot.Object{Ref: otherGroup, APIVersion: "networking.k8s.io/v1", Raw: raw})
			origin := c.route.Origins[0]
			p.byTarget[origin] = []ir.Attachment{{Target: origin, Policy: policy("p", "basicAuth")}}
			if skips := len(p.layers(c.route, nil)) == 0; skips != c.want {
				t.Errorf("the route skips the guards: %t, want %t", skips, c.want)
			}
			if keeps := len(p.challengeSettings(c.route, nil)) == 1; keeps != c.want {
				t.Errorf("the route keeps only the settings: %t, want %t", keeps, c.want)
			}
		})
	}
}

func TestChallengeInheritsOnlyTheTimeoutsThatApplyToIt(t *testing.T) {
	t.Parallel()
	timeout := ir.TrafficSettings{TimeoutMillis: new(int64(5))}
	inherited := []layer{
		settingsLayer(levelPortHost, "port-owner", timeout),
		settingsLayer(levelHost, "retries", ir.TrafficSettings{Retry: &ir.RetryPolicy{}}),
		settingsLayer(levelHost, "first", timeout),
		settingsLayer(levelHost, "second", timeout),
	}
	got := newPass().challengeSettings(forwarding(ir.PathExact, challengePath, httpRef), inherited)
	if len(got) != 2 || got[0].Origin.Name != "first" || got[1].Origin.Name != "second" {
		t.Fatalf("got the layers %v", got)
	}
	if sameLayer(got[0], got[1]) || sameLayer(got[0], inherited[2]) || sameLayer(inherited[2], got[0]) {
		t.Error("a cached route would keep the timeout of another policy or level")
	}
}
