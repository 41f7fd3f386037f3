package webhook

import (
	"context"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
)

// This file finds the violations that an edit adds, whichever object their diagnostics name.

func isDenial(d *snapshot.Diagnostic) bool {
	denies := d.Code.Class == snapshot.Denied || problem.IsDeniedModuleRoute(d.Code)
	return denies && d.Severity == snapshot.Error
}

// breaksRule also covers the size limit, because the alias of one Ingress enlarges the others of its host.
func breaksRule(d *snapshot.Diagnostic) bool {
	isTooLarge := d.Code == tenancy.CodeRouteSize && d.Severity == snapshot.Error
	return isTooLarge || isDenial(d)
}

func isOverlap(d *snapshot.Diagnostic) bool {
	return problem.IsTenantOverlap(d.Code) && d.Severity == snapshot.Error
}

// leavesObjectActive reports whether the gateway uses an object in spite of this violation, so that its owner still has to edit it.
func leavesObjectActive(d *snapshot.Diagnostic) bool {
	onlyReports := d.Code == engine.CodeDenied && d.KeepServing
	return onlyReports || isOverlap(d)
}

// tolerate turns an error of the edited object into a warning, if its stored version is active with the same violation.
func (e Edit) tolerate(d snapshot.Diagnostic, old map[problem.ViolationKey]bool) snapshot.Diagnostic {
	if e.Update && leavesObjectActive(&d) && old[problem.ViolationKeyOf(&d)] {
		d.Severity = max(d.Severity, snapshot.Warning)
	}
	return d
}

func violationsOf(r *translators.Result) map[problem.ViolationKey]bool {
	found := map[problem.ViolationKey]bool{}
	for i := range r.Diagnostics {
		if d := &r.Diagnostics[i]; breaksRule(d) || isOverlap(d) {
			found[problem.ViolationKeyOf(d)] = true
		}
	}
	return found
}

// confirmBase compiles the base again if a comparison with it can reject the edit. A reload of the policies and the expiry of an
// exception add violations although the snapshot stays the same.
func (w *workspace) confirmBase(ctx context.Context, e Edit, r *translators.Result, own map[snapshot.Ref]bool) error {
	if e.Deletion {
		return nil
	}
	for i := range r.Diagnostics {
		d := &r.Diagnostics[i]
		if !isDenial(d) || w.baseViolations[problem.ViolationKeyOf(d)] {
			continue
		}
		mayBeOld := own[d.Object] && e.Update && leavesObjectActive(d)
		mayBeCaused := !own[d.Object] && !mayDenyRoutes(r, e.Object)
		if mayBeOld || mayBeCaused {
			return w.compileBase(ctx, w.baseSnapshot)
		}
	}
	return nil
}

// caused returns the errors of other objects that reject the edit. own has the edited object and those that it embeds.
func (w *workspace) caused(ctx context.Context, e Edit, r *translators.Result, own map[snapshot.Ref]bool) ([]snapshot.Diagnostic, error) {
	counts := breaksRule
	switch {
	case e.Deletion:
		return nil, nil
	case e.Object.GroupKind() == policy.KindTenant:
		counts = isOverlap
	case mayDenyRoutes(r, e.Object):
		return nil, nil
	}
	var found []snapshot.Diagnostic
	for i := range r.Diagnostics {
		d := &r.Diagnostics[i]
		isNew := counts(d) && !own[d.Object] && !w.baseViolations[problem.ViolationKeyOf(d)]
		if isNew && affectsTraffic(w.base, r, d) {
			found = append(found, *d)
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	released, err := w.violationsOfRemovedTargets(ctx, e.Object)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool { return released[problem.ViolationKeyOf(&d)] })
	found, err = w.withoutHiddenViolations(ctx, e, r, found)
	for i := range found {
		found[i] = blame(e.Object, found[i])
	}
	return found, err
}

// mayDenyRoutes reports whether the object may cause denials of existing routes. The brake limits such edits of the platform.
func mayDenyRoutes(r *translators.Result, o *snapshot.Object) bool {
	if o.Namespace == "" || o.GroupKind() == policy.KindPolicy || r.Intermediate.Compiler == nil {
		return true
	}
	_, ofPlatform := r.Intermediate.Compiler.Owner(o.Namespace)
	return ofPlatform
}

// affectsTraffic reports whether a new violation stops its object, or can be served. Otherwise the object still waits for others.
func affectsTraffic(before, after *translators.Result, violation *snapshot.Diagnostic) bool {
	ref := violation.Object
	if ref.IsRoute() {
		// Nothing else stops a reported violation of a route that is served later, as when its certificate arrives without a review.
		return leavesObjectActive(violation) || access.Serving(before, ref) > 0 || access.Serving(after, ref) > 0
	}
	removes := func(d snapshot.Diagnostic) bool {
		return d.Object == ref && isDenial(&d) && !d.KeepServing && !d.KeepPrevious
	}
	return !slices.ContainsFunc(before.Diagnostics, removes) || !slices.ContainsFunc(after.Diagnostics, removes)
}

// blame rewrites the violation of another object for the author of the edit.
func blame(edited *snapshot.Object, d snapshot.Diagnostic) snapshot.Diagnostic {
	d.Message = "this change of " + edited.String() + " adds a violation: " + d.Message
	if isDenial(&d) {
		d.Help = "fix " + edited.String() + "; to replace a required guard or setting, store its replacement first"
	}
	return d
}
