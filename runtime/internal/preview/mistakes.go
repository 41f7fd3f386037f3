package preview

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file handles the parts of the input that have no effect, and for which the gateway has only a warning. A probable typo is an
// error in every command. The other parts are gaps only in check, so that they do not block each review of their objects.

var codeMissedRoute = snapshot.Notice.Code("CH-FILE-306", "A guard misses an unguarded route",
	"The target of a RoutePolicy's or another gateway's guard does not exist, and the input has a route with neither "+
		"authentication nor an allow list that it could mean. The names differ by one typing error, only the kind differs, "+
		"or the sectionName is wrong.",
	"Correct the target. If it is right, pass it with --with.")

// missedTarget is a target of a guard that does not exist.
type missedTarget struct {
	guard *snapshot.Object
	ir.Attachment
}

// missedTargets returns those of the guards in files.
func (r *Result) missedTargets() (missed []missedTarget) {
	for _, kind := range r.Snapshot.Kinds() {
		if kind != v1alpha1.KindRoutePolicy && !api.IsForeignPolicy(kind) {
			continue
		}
		for o := range r.Snapshot.List(kind) {
			if o.Source.Position.File == "" {
				continue
			}
			for _, a := range routepolicy.MissedTargets(o, r.coverage.view) {
				missed = append(missed, missedTarget{o, a})
			}
		}
	}
	return missed
}

// reportMissedRoutes adds an error for each guard that probably means an unguarded route.
func (r *Result) reportMissedRoutes() {
	missed := r.missedTargets()
	if len(missed) == 0 {
		return
	}
	open := routepolicy.OpenObjects(r.Program)
	closeTo := references.CloseNames(slices.SortedFunc(maps.Keys(open), snapshot.Ref.Compare))
	kinds := slices.DeleteFunc(slices.Clone(r.Snapshot.Kinds()), func(k snapshot.GroupKind) bool { return !isRouteKind(k) })
	for _, m := range missed {
		target := r.get(m.Target)
		meant, message := m.Target, m.Target.String()+" does not exist"
		switch {
		case r.Input.VariableIn(m.Target.Name+" "+m.Section) != "":
			continue
		case target != nil:
			if target.Assumed || assume.IsAssumed(r.Snapshot, m.Target) { // Its listeners are unknown.
				continue
			}
			message = m.Target.String() + " has no rule or listener named " + m.Section
		case closeTo(m.Target) == "":
			meant = openNamesake(m.Target, kinds, open)
		case m.guard.GroupKind() == v1alpha1.KindRoutePolicy: // references.Typos has reported it.
			continue
		default:
			meant.Name = closeTo(m.Target)
		}
		// A guard can name a route under two kinds, as during a move. With only ipDeny or a rate limit, that route still counts as open.
		isCovered := target == nil && refersTo(m.guard, meant)
		if !open[meant] || isCovered {
			continue
		}
		help := "did you mean " + meant.String() + "?"
		if target != nil {
			help = "correct or remove sectionName"
		}
		d := m.guard.About(snapshot.Error, codeMissedRoute, "spec", message+", so "+meant.String()+" stays unguarded", help)
		manifest.Resolve(m.guard.Source, &d)
		r.Diagnostics = append(r.Diagnostics, d)
	}
}

func refersTo(o *snapshot.Object, target snapshot.Ref) bool {
	return slices.ContainsFunc(references.Of(o), func(r references.Reference) bool { return r.To == target })
}

// openNamesake returns an open route that differs from a missing one only in its kind, or the zero Ref.
func openNamesake(missing snapshot.Ref, routeKinds []snapshot.GroupKind, open map[snapshot.Ref]bool) snapshot.Ref {
	for _, kind := range routeKinds {
		if other := refTo(kind, missing.Namespace, missing.Name); missing.IsRoute() && open[other] {
			return other
		}
	}
	return snapshot.Ref{}
}

// isUnknownRouteField reports whether a diagnostic is the warning for an unknown field of a Gateway API route or an Ingress in a file.
func isUnknownRouteField(d snapshot.Diagnostic) bool {
	isUnknown := problem.IsUnknownField(d.Code) || problem.IsInvalidIngressField(d.Code)
	isRoute := d.Object.Group == api.KindGateway.Group && d.Object.IsRoute()
	hasKind := isRoute || d.Object.GroupKind() == ingress.Kind
	isInFile := d.Position.File != "" && !strings.HasPrefix(d.Path, "metadata")
	// SOPS adds its field to every document of a file, also to an Ingress next to a Secret. The decryption removes it.
	isFromSOPS := d.Path == "sops"
	return isUnknown && hasKind && isInFile && !isFromSOPS && d.Severity == snapshot.Warning
}

// reportMisspelledFields turns the warning for such a field into an error, if its name is close to that of a known one.
func (r *Result) reportMisspelledFields() {
	for i, d := range r.Diagnostics {
		o := r.get(d.Object)
		if o == nil || !isUnknownRouteField(d) {
			continue
		}
		spec := o.Spec
		if o.GroupKind() == ingress.Kind {
			spec = ingress.Spec(o)
		}
		if api.IsMisspelledPath(spec, d.Path) {
			r.Diagnostics[i].Severity = snapshot.Error
		}
	}
}

// reportUnappliedObjects turns the warning for an object that kubectl drops into an error. All other results assume that it is applied.
func (r *Result) reportUnappliedObjects() {
	for i, d := range r.Diagnostics {
		if d.Code == manifest.NotApplied {
			r.Diagnostics[i].Severity = snapshot.Error
		}
	}
}

// RequireEffect adds the gaps of check: the other unknown fields and missed targets, and the protections that a route loses when
// it moves to Chancery. A class that only --discover has adopted does not move.
func (r *Result) RequireEffect(byUser Adoption) {
	f := r.newGapFinder()
	f.isGap = r.gapObjects()
	for i, d := range r.Diagnostics {
		f.positions[d.Object] = append(f.positions[d.Object], i)
		accept := gap.AcceptHelp(d.Object)
		switch {
		case isUnknownRouteField(d) && r.Checked(d.Object):
			f.replace(i, withStep(d, "if the field is right, pass "+accept))
		case r.losesProtection(d) && r.movesToChancery(cmp.Or(d.Related, d.Object), byUser):
			f.replace(i, withStep(d, "if that is intended, pass "+accept))
			r.Gaps[len(r.Gaps)-1].FailsCheck = true
		}
	}
	for _, m := range r.missedTargets() {
		if r.get(m.Target) != nil {
			f.addUnserved(m.guard, "spec.targetRefs", m.Target.String()+" has no rule or listener named "+m.Section, "correct or remove sectionName")
		} else if r.lacks(m.Target) {
			f.addUnserved(m.guard, "spec.targetRefs", m.Target.String()+" is not in the input", helpFor(m.Target))
		}
	}
	r.Diagnostics = snapshot.SortDiagnostics(r.Diagnostics)
	r.summarizeGaps()
}

// losesProtection reports whether a diagnostic is about another gateway's protection that Chancery does not apply. A known product's
// policy with only harmless settings, such as retries or a health check, protects nothing.
func (r *Result) losesProtection(d snapshot.Diagnostic) bool {
	isAboutPolicy := problem.IsLeftOpen(d.Code) && d.Path == ""
	if o := r.get(d.Object); isAboutPolicy && o != nil && classify.IsProductKind(o.GroupKind()) {
		return !isOnlyHarmless(o)
	}
	return problem.IsLostInMove(d.Code)
}

// movesToChancery reports whether a route or Gateway has Chancery's class, or one that the user has adopted.
func (r *Result) movesToChancery(ref snapshot.Ref, byUser Adoption) bool {
	o := r.get(ref)
	return o == nil || byUser.covers(ref) || !r.isForOtherGateway(o)
}
