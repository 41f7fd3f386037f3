package preview

import (
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/kustomize"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file adapts the gaps of a result to --discover.

// Adoption has the kinds of classes that the user has adopted.
type Adoption struct{ Gateways, Ingresses bool }

// AllClasses is the Adoption without --discover.
var AllClasses = Adoption{Gateways: true, Ingresses: true}

func (a Adoption) covers(ref snapshot.Ref) bool {
	if ref.GroupKind() == ingress.Kind {
		return a.Ingresses
	}
	return a.Gateways
}

// ExcuseAdopted turns the errors about features that only Chancery lacks into gaps, as review does. A user who adopts a class
// plans to move it to Chancery, so its errors stay.
func (r *Result) ExcuseAdopted(byUser Adoption) error {
	c := newComparison(r, r, Scope{AssumeParents: true})
	if _, err := c.assumeParents(); err != nil {
		return err
	}
	remains := r.remainingErrors()
	for i, d := range r.Diagnostics {
		if d.Severity != snapshot.Error || byUser.covers(d.Object) || !c.isOnlyChancerys(d) {
			continue
		}
		if !remains[gapKeyOf(d)] { // The route was checked with a placeholder for its Secret.
			r.Diagnostics[i].Severity = snapshot.Warning
			continue
		}
		isOwnGap := func(g input.Gap) bool { return gapKeyOf(g.Diagnostic) == gapKeyOf(d) }
		lacksInput := slices.ContainsFunc(r.Gaps, func(g input.Gap) bool { return isOwnGap(g) && !g.IsUnsupported })
		count := len(r.Gaps)
		r.Gaps = slices.DeleteFunc(r.Gaps, isOwnGap)
		if hasStep := len(r.Gaps) < count; !hasStep {
			d = withStep(d, "while another gateway serves the object, pass "+gap.AcceptHelp(d.Object))
		}
		d.Severity, d.Message = snapshot.Warning, "if Chancery served the object: "+d.Message
		g := r.gapOf(r.get(d.Object), d)
		g.IsUnsupported = !lacksInput
		r.Diagnostics[i] = r.add(g).Diagnostic
	}
	r.summarizeGaps()
	return nil
}

// gapKey is equal for a gap and its diagnostic.
type gapKey struct {
	fieldOf
	position snapshot.Position
	code     *snapshot.Code
}

func gapKeyOf(d snapshot.Diagnostic) gapKey {
	return gapKey{fieldOf{d.Object, d.Path}, d.Position, d.Code}
}

// SuggestDiscovery names --discover in the help of the gaps that it would close.
func (r *Result) SuggestDiscovery() {
	const step = "or use --discover"
	closes := map[gapKey]bool{}
	for i, g := range r.Gaps {
		if r.needsDiscovery(g) {
			closes[gapKeyOf(g.Diagnostic)] = true
			r.Gaps[i].Diagnostic = withStep(g.Diagnostic, step)
		}
	}
	for i, d := range r.Diagnostics {
		if closes[gapKeyOf(d)] {
			r.Diagnostics[i] = withStep(d, step)
		}
	}
	r.summarizeGaps()
}

func (r *Result) needsDiscovery(g input.Gap) bool {
	switch {
	case g.Policy != "":
		return false
	case g.Code == gap.Release, g.Code == gap.Unapplied:
		return !r.Input.IsFollowed()
	case g.Code == files.Unrendered:
		file := g.Position.File
		isPackage := filepath.Base(file) == "Chart.yaml" || kustomize.FileAt(file) != ""
		return isPackage && g.AffectsRoutes && !r.Input.IsFollowed()
	}
	o := r.get(g.Object)
	if o == nil {
		return false
	}
	_, missing := (&gapFinder{Result: r}).missingParent(o)
	return missing.GroupKind() == api.KindGatewayClass || missing.GroupKind() == ingress.KindClass
}

// RequireEvaluation adds a gap for each route that an audit could otherwise leave out: one of an unknown kind, or of an environment
// without a policy.
func (r *Result) RequireEvaluation() {
	add := func(ref snapshot.Ref, message, help string) {
		if o := r.get(ref); o != nil {
			r.report(r.gapOf(o, o.About(snapshot.Warning, codeUnserved, "", message, help)))
		}
	}
	for _, ref := range r.otherKinds() {
		add(ref, "Chancery does not know the kind "+ref.Kind, "review the route, and pass "+gap.AcceptHelp(ref))
	}
	if len(r.Admitter.Policies()) == 0 {
		for ref := range r.coverage.checked {
			add(ref, "its environment has no policy", "pass the files of the policies as arguments, or in --policies")
		}
	}
	r.Diagnostics = snapshot.SortDiagnostics(r.Diagnostics)
	r.summarizeGaps()
}
