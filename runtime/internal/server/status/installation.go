package status

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/snapshot"
)

// writerField in the status of a chancery.dev object names the installation that applies the object and writes the status.
const writerField = "installation"

// ownership is how an installation relates to a chancery.dev object whose status it may write.
type ownership struct {
	// exclusive means that the object's annotation names the installation.
	exclusive bool
	// signs means that the installation puts its name in writerField. yields means that it leaves a status with another name alone.
	signs, yields bool
	// ignored explains why the installation does not apply the object, or is "" if it does.
	ignored string
}

// assignOwnership removes or withdraws the outcomes of other installations' chancery.dev objects, and sets the ownership of the rest.
// An object without the annotation gets its status from an installation that applies it, preferably the default one.
func (w *Writer) assignOwnership(outcomes map[snapshot.Ref]Outcome, o Observation) {
	scope := installation.Scope{ID: w.options.ID, Platform: append(slices.Clip(w.options.PlatformNamespaces), w.options.Namespace),
		Grants: o.grants}
	for _, d := range o.Snapshot.Findings() {
		if _, hasStatus := byKind[d.Object.GroupKind()]; hasStatus && d.Code == installation.CodeIgnored { // the snapshot lacks the object
			outcomes[d.Object] = withdrawal(&d)
		}
	}
	for k := range o.Snapshot.AllKinds() {
		if k.Group != policy.Group {
			continue
		}
		for object := range o.Snapshot.List(k) {
			out, written := outcomes[object.Ref]
			if !written {
				continue
			}
			owns, annotated := scope.Owns(object), installation.Annotated(object)
			authority := scope.HasAuthority(object)
			if !owns && !authority && !isRoutePolicy(k) { // a RoutePolicy still guards the routes of its own namespace
				outcomes[object.Ref] = withdrawal(scope.Ignored(object))
				continue
			}
			if !owns && (annotated || !authority) {
				delete(outcomes, object.Ref)
				continue
			}
			applies := authority && !(w.options.SingleNamespace && k == policy.KindTenant) // such an installation has no tenants
			out.ownership = ownership{exclusive: annotated, signs: annotated || applies, yields: !annotated && !(owns && applies)}
			outcomes[object.Ref] = out
		}
	}
}

// signature is this installation's value of writerField.
func (w *Writer) signature() string {
	return w.options.Namespace + "/" + cmp.Or(w.options.ID, installation.Default)
}

// yields reports whether another installation writes the object's status.
func (w *Writer) yields(o *unstructured.Unstructured, want Outcome) bool {
	writer, _, _ := unstructured.NestedString(o.Object, "status", writerField)
	return want.ownership.yields && writer != "" && writer != w.signature()
}

// composeOwned is compose for an object whose status several installations could write.
func (w *Writer) composeOwned(o *unstructured.Unstructured, r snapshot.Ref, want Outcome) (patch map[string]any, transitioned, needed bool) {
	self := w.signature()
	writer, _, _ := unstructured.NestedString(o.Object, "status", writerField)
	if w.yields(o, want) {
		return nil, false, false
	}
	patch, transitioned, needed = compose(o, r, want, time.Now())
	status := patch["status"].(map[string]any)
	switch {
	case want.ownership.signs && writer != self:
		status[writerField], needed = self, true
	case !want.ownership.signs && writer == self:
		status[writerField], needed = nil, true
	}
	return patch, transitioned, needed
}
