package admission

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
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
	if r.Allowed {
		return
	}
	if q.DryRun && !r.invalid {
		r.Status.Message += "\n" + orderAdvice
	}
	policy := newPolicyWithTargets(q)
	if policy == nil {
		return
	}
	// A policy that is not stored closes no route.
	r.Warnings = slices.DeleteFunc(r.Warnings, func(text string) bool { return slices.Contains(r.closures, text) })
	if salvage.ShowsAccessGuard(policy) || mayFilter(policy) {
		r.Status.Message += "\n" + unguardedAdvice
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

// newPolicyWithTargets returns the RoutePolicy that a request creates, which may be invalid, if it selects its own targets.
// It returns nil for an update, whose stored version keeps guarding, and for a dry run, which stores no route either.
func newPolicyWithTargets(q *admissionRequest) jsonObject {
	if q.Operation != "CREATE" || q.DryRun {
		return nil
	}
	o := parseObject(q.Object)
	if o["kind"] != v1alpha1.KindRoutePolicy.Kind {
		return nil
	}
	for name := range specOf(o) {
		if api.DidYouMean(name, v1alpha1.FieldNames(v1alpha1.ClassTarget)) != "" {
			return o
		}
	}
	return nil
}

// mayFilter reports whether a RoutePolicy has any field of a guard, which can be a deny list or a rate limit.
func mayFilter(policy jsonObject) bool {
	for name := range specOf(policy) {
		if api.DidYouMean(name, v1alpha1.FieldNames(v1alpha1.ClassGuard)) != "" {
			return true
		}
	}
	return false
}
