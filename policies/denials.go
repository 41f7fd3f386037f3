package policies

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// denial is the last version of an object that a route or host policy denied. The evaluator withholds or replaces such a
// version and later retries it; the denial keeps those rounds from being evaluated and logged again.
type denial struct {
	routeDecision
	// reusable is set while the answers are valid. Index changes are not tracked for a withheld object.
	reusable bool
}

// isReplacedBy reports whether an admitted version is only the fallback for the denied one. The denial then remains.
func (last *denial) isReplacedBy(o *snapshot.Object) bool {
	return last.decision.keepPrevious && last.admitted == o.Hash && last.object.Hash != o.Hash
}

// recordDecision stores an object's new decision and logs the transition.
func (a *Admitter) recordDecision(d *routeDecision, v objectDecision) {
	g, ref := a.guardrails, d.object.Ref
	before := d.decision.diags
	d.decision = v
	last := g.denials[ref]
	isFallback := last != nil && !v.denied && last.isReplacedBy(d.object)
	if len(d.evaluations) == 0 || isFallback {
		return
	}
	if last != nil {
		before = last.decision.diags
	}
	if a.options.Decided != nil {
		a.logTransitions(&objectState{object: d.object, selection: d.routes}, before, v.diags, a.options.Now())
	}
	delete(g.denials, ref)
	if !v.denied {
		d.admitted = d.object.Hash
		return
	}
	last = &denial{routeDecision: *d, reusable: len(d.reads) == 0}
	last.evaluations = slices.Clone(d.evaluations)
	g.denials[ref] = last
}

// withDeniedHosts returns the snapshot's diagnostics and those of its withheld Hosts. Without them, denying the last Host
// would bring up the default host, which serves the same routes in clear text.
func (g *guardrails) withDeniedHosts(s *snapshot.Snapshot) []snapshot.Diagnostic {
	out := slices.Clip(s.Findings())
	if g == nil || len(g.denials) == 0 {
		return out
	}
	for o := range s.List(v3alpha1.KindHost) {
		if o.Withheld && g.denials[o.Ref] != nil {
			out = append(out, g.denials[o.Ref].decision.diags...)
		}
	}
	return out
}

// withheldReports returns the results on withheld objects that deny nothing, such as those of warn rules. A withheld object has no
// routes to evaluate, and the evaluator repeats only the errors for which it has withheld the object.
func (g *guardrails) withheldReports(s *snapshot.Snapshot) (reports []snapshot.Diagnostic) {
	for ref, last := range g.denials {
		o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if o == nil || !o.Withheld {
			continue
		}
		for _, d := range last.decision.diags {
			if d.Severity == snapshot.Error && !d.KeepServing {
				continue
			}
			if d.Help == helpServedByReport { // Another policy has denied the object.
				d.Help = ""
			}
			reports = append(reports, d)
		}
	}
	return snapshot.SortDiagnostics(reports)
}
