package modules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/fallback"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rejectUnguarded rejects every route in the namespaces of a required module that has no usable version, because the module
// may guard any of them.
func (r *run) rejectUnguarded(p *ir.Program) (_ *ir.Program, found []snapshot.Diagnostic) {
	m, missing := r.modules, unusable(r.set, r.inputs.snapshot)
	if len(missing) == 0 || m.preview {
		if !m.isDryRun {
			m.replaceBaseline(&baseline{program: p, Required: r.required, Used: r.required})
		}
		m.unguarded = ir.Rewriter[struct{}]{}
		return p, nil
	}
	if !m.isDryRun {
		m.storeBaseline(slices.DeleteFunc(slices.Clone(r.required), func(name string) bool { return missing[name] != nil }))
	}
	namespaces := slices.Concat(slices.Collect(maps.Values(missing))...)
	granted := func(o ir.Origin) bool { return slices.Contains(namespaces, o.Namespace) }
	rejection := fallback.Rejection{Class: codeMissing.Class, Affects: func(origins []ir.Origin) bool {
		return slices.Contains(namespaces, "*") || slices.ContainsFunc(origins, granted)
	}}
	// A module that was removed since may have been the guard that the missing one replaces.
	removed := func(name string) bool { return !slices.Contains(r.required, name) }
	base := m.baseline.Load()
	hasPrevious := base != nil && !slices.ContainsFunc(base.Required, removed)
	if hasPrevious {
		rejection.Previous = base.program
		rejection.Stored = base.Routes
	}
	p, closed := rejection.Apply(&m.unguarded, p)
	effect := "this route fails closed (503) because it is new or its guards changed"
	if !hasPrevious {
		effect, closed = "routes in its namespaces fail closed (503)", [][]ir.Origin{nil} // One diagnostic covers them all.
	}
	message := fmt.Sprintf("required translator %s has no usable version or cannot list its kinds; %s", strings.Join(slices.Sorted(maps.Keys(missing)), ", "), effect)
	for _, origins := range closed {
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeMissing, Object: cmp.Or(origins...), Missing: snapshot.MissingModule, Message: message})
	}
	return p, found
}
