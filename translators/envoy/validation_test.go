package envoy

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestRefuse rejects each unit of a program in turn and checks the remaining output.
func TestRefuse(t *testing.T) {
	prog := full()
	whole := clean(t, emit(t, prog))
	if len(whole.Changed) == 0 {
		t.Fatal("nothing to validate")
	}
	kinds := map[ir.UnitKind]int{}
	for i, u := range whole.Changed {
		kinds[u.Kind]++
		e := NewEmitter(Options{})
		first := e.Emit(prog)
		rejectedUnit := first.Changed[i]
		if rejectedUnit.ID != u.ID {
			t.Fatalf("unit %d is %s %q, then %s %q", i, u.Kind, u.Name, rejectedUnit.Kind, rejectedUnit.Name)
		}
		e.Refuse(map[*ir.Unit]string{rejectedUnit: "no, thanks"})
		second := e.Emit(prog)
		reported := false
		for _, d := range second.Diagnostics {
			reported = reported || d.Code == checks.CodeRejected && strings.Contains(d.Message, "Envoy reports: no, thanks") && (len(rejectedUnit.Origins) == 0 || slices.Contains(rejectedUnit.Origins, d.Object))
		}
		if !reported {
			t.Errorf("%s %q: no diagnostic: %v", u.Kind, u.Name, second.Diagnostics)
		}
		for url, list := range second.Resources {
			for _, r := range list {
				if (u.Kind == ir.UnitCluster && url == ir.TypeCluster || u.Kind == ir.UnitSecret && url == ir.TypeSecret || u.Kind == ir.UnitListener && url == ir.TypeListener) && r.Name == u.Name {
					t.Errorf("%s %q is still served", u.Kind, u.Name)
				}
				if u.Kind == ir.UnitRoute && strings.Contains(string(r.Value), string(u.Value)) && len(u.Value) > 60 {
					t.Errorf("route %q is still served in %s", u.Name, r.Name)
				}
			}
		}
		// A new Emitter with the same rejection must give the same output.
		cold := NewEmitter(Options{})
		cold.Refuse(map[*ir.Unit]string{rejectedUnit: "no, thanks"})
		if a, b := Version(second.Resources), Version(cold.Emit(prog).Resources); a != b {
			t.Errorf("%s %q: warm %s, cold %s", u.Kind, u.Name, a, b)
		}
		if third := e.Emit(prog); third.Emitted != 0 || len(third.Changed) != 0 || Version(third.Resources) != Version(second.Resources) {
			t.Errorf("%s %q: a further emission makes %d units and submits %d for validation", u.Kind, u.Name, third.Emitted, len(third.Changed))
		}
	}
	for _, k := range []ir.UnitKind{ir.UnitRoute, ir.UnitHost, ir.UnitCluster, ir.UnitSecret, ir.UnitListener, ir.UnitChain} {
		if kinds[k] == 0 {
			t.Errorf("no %s was submitted for validation", k)
		}
	}
}

// TestRefuseClosedRoute checks that a rejected route responds with 503, and is omitted if Envoy rejects that too.
func TestRefuseClosedRoute(t *testing.T) {
	e := NewEmitter(Options{})
	prog := small()
	find := func(out Output) *ir.Unit {
		i := slices.IndexFunc(out.Changed, func(u *ir.Unit) bool { return u.Kind == ir.UnitRoute && u.Name == "a" })
		if i < 0 {
			t.Fatalf("route a is not submitted for validation: %v", out.Changed)
		}
		return out.Changed[i]
	}
	e.Refuse(map[*ir.Unit]string{find(e.Emit(prog)): "first"})
	out := e.Emit(prog)
	e.Refuse(map[*ir.Unit]string{find(out): "second"})
	if len(out.Changed) != 1 || !strings.Contains(out.Diagnostics[0].Message, checks.EffectClosed) {
		t.Errorf("%d units, %v", len(out.Changed), out.Diagnostics)
	}
	out = e.Emit(prog)
	if len(out.Diagnostics) != 2 || !strings.Contains(out.Diagnostics[0].Message, checks.EffectOmitted) || strings.Contains(string(out.Resources[ir.TypeRouteConfig][0].Value), "/a/") {
		t.Errorf("%v", out.Diagnostics)
	}
	if len(out.Changed) != 0 {
		t.Errorf("%d units are submitted for validation", len(out.Changed))
	}
}
