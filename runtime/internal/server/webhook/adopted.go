package webhook

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/classes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// adoptedViolators are the objects that an edit takes out of Chancery's configuration, because they then violate a policy or their
// Tenant's grant, and that have only adopted classes. Their own gateway keeps serving them.
type adoptedViolators map[snapshot.Ref]bool

func findAdoptedViolators(before, after *translators.Result) adoptedViolators {
	served := classes.Of(before)
	if !served.AdoptsAny() {
		return nil
	}
	found := adoptedViolators{}
	stopped := stoppedObjects(before, isViolation)
	for ref := range stoppedObjects(after, isViolation) {
		if !stopped[ref] && served.IsOnlyAdopted(before.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)) {
			found[ref] = true
		}
	}
	return found
}

func isViolation(d *snapshot.Diagnostic) bool {
	exceedsGrant := d.Code.Class == snapshot.Forbidden && d.Severity == snapshot.Error
	return exceedsGrant || isDenial(d)
}

// omitFrom returns the program without the objects' routes, for a comparison.
func (v adoptedViolators) omitFrom(p *ir.Program) *ir.Program {
	if len(v) == 0 {
		return p
	}
	isOmitted := func(r *ir.Route) bool { return slices.ContainsFunc(r.Origins, func(o ir.Origin) bool { return v[o] }) }
	return new(ir.Rewriter[struct{}]).Routes(new(*p), func(t *ir.RouteTable[struct{}]) {
		t.Routes = t.Host.Routes
		if slices.ContainsFunc(t.Routes, isOmitted) {
			t.Routes = slices.DeleteFunc(slices.Clone(t.Routes), isOmitted)
		}
	})
}

// describe returns one line, or none.
func (v adoptedViolators) describe() []string {
	if len(v) == 0 {
		return nil
	}
	subject := slices.MinFunc(slices.Collect(maps.Keys(v)), snapshot.Ref.Compare).String()
	if len(v) > 1 {
		subject += fmt.Sprintf(" (and %d more)", len(v)-1)
	}
	return []string{subject + ": the class is adopted, so its own gateway keeps serving it, and a PolicyReport lists the violation; " +
		"Chancery serves it again once that is fixed"}
}
