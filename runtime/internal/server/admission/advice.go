package admission

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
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
	case isNewGuard(q):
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
	var hasTarget, hasGuard bool
	for name := range spec {
		class := likelyClass(name)
		hasTarget = hasTarget || class == v1alpha1.ClassTarget
		hasGuard = hasGuard || class == v1alpha1.ClassGuard
	}
	for key := range o.Metadata.Annotations {
		hasGuard = hasGuard || api.MeansAllowLists(key)
	}
	response, _ := spec["response"].(map[string]any)
	blocks := strings.HasPrefix(fmt.Sprint(response["status"]), "4") // such as 403 for /metrics
	hasGuard = hasGuard || blocks
	return o.content["kind"] == v1alpha1.KindRoutePolicy.Kind && hasTarget && hasGuard
}

// likelyClass returns the class of a RoutePolicy's field, which may be a typo such as "ipAlow". Any other name could be a guard.
func likelyClass(name string) v1alpha1.FieldClass {
	classes := []v1alpha1.FieldClass{v1alpha1.ClassTarget, v1alpha1.ClassGuard, v1alpha1.ClassExemption, v1alpha1.ClassStrictSetting, v1alpha1.ClassTrafficSetting}
	for _, class := range classes {
		if slices.Contains(v1alpha1.FieldNames(class), name) {
			return class
		}
	}
	for _, class := range classes {
		if api.DidYouMean(name, v1alpha1.FieldNames(class)) != "" {
			return class
		}
	}
	return v1alpha1.ClassGuard
}
