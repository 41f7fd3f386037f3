package admission

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/webhook"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

const (
	orderAdvice = "A dry run sees only stored objects. If another object of this change allows this one, apply that object first: " +
		"in an earlier commit, or with Flux's dependsOn."
	unguardedAdvice = "The RoutePolicy is not stored, so its targets are served without its guards. " +
		"A route that names it in the annotation " + v1alpha1.AnnotationRoutePolicies + " responds with 503 instead."
)

// addAdvice explains the effect of a rejection on the rest of a sync.
func (r *admissionResponse) addAdvice(q *admissionRequest) {
	r.dropFollowUps()
	switch {
	case r.Allowed:
	case q.DryRun && !r.invalid:
		r.Status.Message += "\n" + orderAdvice
	case !q.DryRun && q.Operation == "CREATE" && isGuardWithTargets(q.Object):
		r.Status.Message += "\n" + unguardedAdvice
		r.Warnings = slices.DeleteFunc(r.Warnings, func(text string) bool { return slices.Contains(r.closures, text) })
	}
}

// dropFollowUps removes the warnings that an object is missing, if it is only missing because of the rejected change.
func (r *admissionResponse) dropFollowUps() {
	if r.Allowed {
		return
	}
	isFollowUp := map[string]bool{}
	for _, d := range r.added {
		isFollowUp[webhook.Sentence(&d)] = true
	}
	for _, d := range reportformat.WithoutFollowUps(r.added, r.added) {
		delete(isFollowUp, webhook.Sentence(&d))
	}
	r.Warnings = slices.DeleteFunc(r.Warnings, func(text string) bool { return isFollowUp[text] })
}

// addContact ends a rejection by a platform's policy with the contact, if there is one.
func (a *Reviewer) addContact(r *admissionResponse) {
	if r.Allowed {
		return
	}
	switch contact := a.config().Settings.Contact; {
	case contact == "":
	case r.deniedByPlatform:
		r.Status.Message += "\nIf you cannot comply, ask the platform team for a PolicyException: " + contact
	case r.rejectedByPlatform:
		r.Status.Message += "\nThe platform team's contact: " + contact
	}
}

// isOfPlatformPolicy is false for a tenant's own Policy, whose ID is "TENANT/NAME".
func isOfPlatformPolicy(d *snapshot.Diagnostic) bool {
	return d.Policy != "" && !strings.Contains(d.Policy, "/")
}

// isGuardWithTargets reports whether a document, which may be invalid, is a RoutePolicy that selects the targets of a guard.
func isGuardWithTargets(document []byte) bool {
	o, _ := readVersion(document)
	spec, _ := o.content["spec"].(map[string]any)
	has := func(class v1alpha1.FieldClass) bool {
		names := v1alpha1.FieldNames(class)
		for name := range spec {
			if api.DidYouMean(name, names) != "" { // A typo such as "ipAlow" can be the cause of the rejection.
				return true
			}
		}
		return false
	}
	return o.content["kind"] == v1alpha1.KindRoutePolicy.Kind && has(v1alpha1.ClassTarget) && has(v1alpha1.ClassGuard)
}
