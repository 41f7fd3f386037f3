package policies

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

// A platform policy that repeatedly exceeds its deadline or budget is quarantined: it is not evaluated, and counts as broken.
// This file supplies the subjects from which engine.Ledger.Quarantine decides.

// quarantined reports whether a platform policy is quarantined in a stage. A tenant's policy still matches objects while it is over
// budget, so that its ledger can detect when the budget suffices again.
func quarantined(p *engine.Policy, compiled bool) bool {
	return p.Tenant == "" && p.QuarantinedIn(compiled)
}

// includes reports whether a platform policy matches, whether or not it is quarantined.
func (sel *policySelection) includes(p *engine.Policy) bool {
	return slices.Contains(sel.platform, p) || slices.Contains(sel.broken, p)
}

// objectQuarantine returns a function that updates the quarantines of admission policies and reports whether any changed. It
// measures objects before mutation, because mutations depend on which policies are quarantined.
func (a *Admitter) objectQuarantine() func() bool {
	input := func(s *engine.Subject, d *index.Document) engine.InputFunc { return a.input(s.Object, d, false) }
	return a.ledger.Quarantine(a.round(input), func(p *engine.Policy) (subjects []engine.Subject) {
		for _, ref := range slices.SortedFunc(maps.Keys(a.objects), snapshot.Ref.Compare) {
			if e := a.objects[ref]; e.selection.includes(p) {
				subjects = append(subjects, a.subject(e.object, nil))
			}
		}
		return subjects
	})
}

// routeQuarantine is objectQuarantine for route and host policies. It measures the routes and hosts of denied objects as written.
// Otherwise their fallback would end the quarantine.
func (a *Admitter) routeQuarantine() func() bool {
	g, ps := a.guardrails, a.state
	input := func(s *engine.Subject, d *index.Document) engine.InputFunc { return ps.routeInput(s.Object, d, s.JSON) }
	return g.ledger.Quarantine(a.round(input), func(p *engine.Policy) (subjects []engine.Subject) {
		written := maps.Clone(g.decisions)
		for ref, r := range g.replaced {
			written[ref] = &r.routeDecision
		}
		for _, ref := range slices.SortedFunc(maps.Keys(written), snapshot.Ref.Compare) {
			d := *written[ref]
			ps.selectForRoutes(&d)
			for i := range d.evaluations {
				if e := &d.evaluations[i]; d.selectionFor(e).includes(p) {
					subjects = append(subjects, engine.Subject{Object: d.object, JSON: e.JSON, Scope: ps.scopeOf(d.object).id})
				}
			}
		}
		return subjects
	})
}

// replacedVersion is a denied version that a fallback has withheld or replaced.
type replacedVersion struct {
	routeDecision
	hash snapshot.Hash
}

// observeFallback updates replaced. In a repeated round, every change starts, alters or ends a fallback.
func (g *guardrails) observeFallback(c snapshot.Change, repeated bool) {
	ref := c.Ref()
	r, d := g.replaced[ref], g.decisions[ref]
	isFallbackStep := repeated && c.Old != nil && c.New != nil
	writtenIsBack := isFallbackStep && r != nil && r.hash == c.New.Hash
	switch {
	case !isFallbackStep || writtenIsBack:
		delete(g.replaced, ref)
	case r == nil && d != nil && d.decision.denied:
		g.replaced[ref] = &replacedVersion{*d, c.Old.Hash}
	}
}

func (ps *policyState) quarantineDiagnostics(compiled bool) (diags []snapshot.Diagnostic) {
	for _, p := range ps.platform {
		if quarantined(p, compiled) {
			diags = append(diags, quarantineDiagnostic(p, ps.point))
		}
	}
	return diags
}

func quarantineDiagnostic(p *engine.Policy, at api.Point) snapshot.Diagnostic {
	message := fmt.Sprintf("policy %s is not evaluated: it repeatedly exceeds its deadline of %s, or exceeds its budget for all objects", p.ID, p.Spec.TimeLimit())
	var d snapshot.Diagnostic
	if p.Object != nil {
		d = p.Object.About(snapshot.Error, engine.CodeQuarantined, "", message, "")
	} else {
		d = snapshot.Diagnostic{Severity: snapshot.Error, Code: engine.CodeQuarantined, Message: message}
	}
	if p.Spec.At(at) != api.EnforceDeny {
		d.Severity = snapshot.Warning
	}
	d.Policy = p.ID
	if len(p.Rules) > 0 {
		d.Rule = p.Rules[0].Position
		if d.Position == (snapshot.Position{}) {
			d.Position = d.Rule
		}
	}
	return d
}
