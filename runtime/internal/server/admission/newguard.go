package admission

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file admits another gateway's policy that only adds guards, although an admission policy denies its RoutePolicy. The route
// is a separate object that is already stored, so a rejection would leave it open. The author often cannot fix the denial either.

// keepsSettings reports whether a policy is new, or changes only the targets in its spec. It must not drop a label, which an
// admission policy may require.
func keepsSettings(old, now *snapshot.Object) bool {
	if old == nil {
		return true
	}
	settingsOf := func(o *snapshot.Object) jsonObject {
		spec := specOf(parseObject(o.Raw))
		for _, field := range []string{"targetRef", "targetRefs", "targetSelectors"} {
			delete(spec, field)
		}
		return spec
	}
	keepsLabels := sets.KeySet(now.Labels).IsSuperset(sets.KeySet(old.Labels))
	return keepsLabels && reflect.DeepEqual(settingsOf(old), settingsOf(now))
}

// addsGuard reports whether the generated objects guard all the targets that the stored ones do, and a further one.
func addsGuard(stored, generated []*snapshot.Object) bool {
	before, after := guardedTargets(stored), guardedTargets(generated)
	return len(after) > len(before) && after.IsSuperset(before)
}

func guardedTargets(objects []*snapshot.Object) sets.Set[v1alpha1.TargetRef] {
	targets := sets.New[v1alpha1.TargetRef]()
	for _, o := range objects {
		spec, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec)
		isGuard := func(f v1alpha1.Field) bool { return f.Class == v1alpha1.ClassGuard && f.IsSet(spec) }
		if isPolicy && slices.ContainsFunc(v1alpha1.Fields, isGuard) {
			targets.Insert(spec.TargetRefs...)
		}
	}
	return targets
}

// holdDenials adds the results of admission policies, but leaves their errors to releaseDenials.
func (r *admissionResponse) holdDenials(results []snapshot.Diagnostic) {
	for _, d := range results {
		if d.Severity == snapshot.Error {
			r.heldDenials = append(r.heldDenials, d)
		} else {
			r.addDiagnostic(&d)
		}
	}
}

// releaseDenials adds the held errors, as warnings if the dry run has shown that every served route keeps its guards.
func (r *admissionResponse) releaseDenials(keepsGuards bool) {
	for _, d := range r.heldDenials {
		if keepsGuards {
			d.Severity = snapshot.Warning
			d.Message += "; this does not reject the object, because its targets would then lack the guard"
		}
		r.addDiagnostic(&d)
	}
	r.heldDenials = nil
}

// warnAboutLists adds a result of an admission policy that a RoutePolicy gets only in the dry run, where it has its named lists.
// It does not reject the object, because a rejected guard guards nothing.
func (r *admissionResponse) warnAboutLists(d snapshot.Diagnostic) {
	if d.Severity == snapshot.Info || r.warned[webhook.Sentence(&d)] {
		return
	}
	if d.Severity == snapshot.Error {
		d.Severity = snapshot.Warning
		d.Message = "with its named IP lists, the gateway denies the object: " + d.Message
	}
	r.addDiagnostic(&d)
}
