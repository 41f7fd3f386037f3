package envoy

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDegradedDescribesTheRoutesAsEnvoyRunsThem(t *testing.T) {
	t.Parallel()
	valid, noBackend, noMatch := featureRoute(t, "valid", ""), featureRoute(t, "no-backend", ""), featureRoute(t, "no-match", "")
	noBackend.Forward = forward("gone")
	noMatch.Match = ir.Match{PathKind: ir.PathRegex, Path: "("}
	first, second := featureRoute(t, "first", `{"jwt": {}}`), featureRoute(t, "second", `{"jwt": {}}`)
	first.Policies = []ir.Origin{policyOrigin}
	second.Policies = first.Policies
	routes := []*ir.Route{valid, noBackend, noMatch, first, second}
	prog, e := hostProgram(routes, routes), NewEmitter(Options{})
	e.Emit(prog)

	d := e.Degraded(prog)
	if !slices.Equal(d.Closed, []*ir.Route{noBackend, first, second}) || !slices.Equal(d.Omitted, []*ir.Route{noMatch}) {
		t.Errorf("%d routes are closed and %d omitted, want 3 and 1", len(d.Closed), len(d.Omitted))
	}
	served := d.Apply(prog)
	var got []string
	for _, r := range served.RouteConfigs[0].VirtualHosts[1].Routes {
		if r.Direct == nil {
			got = append(got, r.Name)
		} else {
			got = append(got, fmt.Sprint(r.Name, " ", r.Direct.Status, " ", r.Direct.Reason))
		}
	}
	want := []string{"valid", "no-backend 503 invalid_route", "first 503 invalid_policy", "second 503 invalid_policy"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if served.Listeners[0] != prog.Listeners[0] {
		t.Error("the valid listener was copied")
	}
}

func TestUDPProxyIsNotDegraded(t *testing.T) {
	t.Parallel()
	prog, e := streamProgram(true, "a"), NewEmitter(Options{})
	clean(t, e.Emit(prog))
	if d := e.Degraded(prog); d.Apply(prog) != prog {
		t.Errorf("got %+v", d)
	}
}
