package translators

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// resolveTargets adds the edits that attach RoutePolicies by annotations and selectors, and records the diagnostics and statuses
// that follow from them.
func (c *Compiler) resolveTargets(x *compilation) {
	edited := func(yield func(snapshot.Ref, *ir.Fragments) bool) {
		for _, e := range x.edits {
			if !yield(e.Ref, e.New) {
				return
			}
		}
	}
	in := targets.Input{Objects: x.Admitted, Changes: x.changes, Edits: edited, All: c.objectFragments, Fragments: c.fragmentsOf,
		Findings: x.Snapshot.Findings(), Grants: c.tenancy.Grants()}
	for _, r := range c.targets.Update(in) {
		if r.Old != r.New {
			x.edits = append(x.edits, linker.Change(r.Change))
			c.attachments.Update(r.Old, r.New)
		}
		if c.diagnostics.put(x.Admitted, r.Ref, r.Diagnostics); r.Status != nil {
			c.statuses.put(r.Status.Object, r.Status)
		}
	}
}

func (c *Compiler) fragmentsOf(ref snapshot.Ref) *ir.Fragments {
	if e := c.translations[ref]; e != nil {
		return e.fragments
	}
	return c.extensionState.fragments[ref]
}

// allFragments yields everything that the linker has received.
func (c *Compiler) allFragments(yield func(snapshot.Ref, *ir.Fragments) bool) {
	for ref, f := range c.objectFragments {
		if !yield(ref, f) {
			return
		}
	}
	c.targets.Fragments(yield)
}
