// Package secretreach records the namespaces whose Secrets Chancery can read with the setting certs-single-namespace.
//
// A namespace allows that with a RoleBinding of a fixed name. A source that can see these bindings adds a record for each, and one
// record without a namespace for all other namespaces. Files have no records, because a binding may exist outside them.
//
// Records have the kind Secret, which policies and Wasm modules never receive. They have no data, so they are not stored.
package secretreach

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// State is what a source has found out about a namespace. It is the name of the record, and no valid name in Kubernetes.
type State string

const (
	// Bound means that the namespace has the RoleBinding.
	Bound State = "binding:present"
	// Denied means that the namespace has the RoleBinding, but the API server denies listing its Secrets.
	Denied State = "binding:denied"
	// Unbound means that the namespace lacks the RoleBinding.
	Unbound State = "binding:absent"
	// Unlisted means that Chancery may not list the RoleBindings, so it reads no further namespace.
	Unlisted State = "binding:unlisted"
)

// record is the Spec of a record. No decoder returns it, so a manifest cannot forge one.
type record struct{ binding string }

// Record returns the object which records the state of the named RoleBinding in a namespace. The namespace "" stands for all that
// have no record of their own.
func Record(namespace, binding string, state State) *snapshot.Object {
	ref := snapshot.Ref{Kind: snapshot.KindSecret.Kind, Namespace: namespace, Name: string(state)}
	return &snapshot.Object{Ref: ref, Spec: record{binding}}
}

// IsRecord reports whether the object comes from Record. o may be nil.
func IsRecord(o *snapshot.Object) bool {
	if o == nil {
		return false
	}
	_, ok := o.Spec.(record)
	return ok
}

// BindingOf returns the RoleBinding whose existence the object records. o may be nil.
func BindingOf(o *snapshot.Object) (binding snapshot.Ref, exists bool) {
	if !IsRecord(o) || !slices.Contains([]State{Bound, Denied}, State(o.Name)) {
		return binding, false
	}
	name := o.Spec.(record).binding
	return snapshot.Ref{Group: "rbac.authorization.k8s.io", Kind: "RoleBinding", Namespace: o.Namespace, Name: name}, true
}

// Check returns the reason why the Secrets of a namespace are out of reach, or nil if they are not or that is unknown. The view
// records the reads, so a new or deleted binding translates the object again.
func Check(v *snapshot.View, namespace string) error {
	switch state, binding := lookUp(v, namespace); state {
	case Unbound:
		return fmt.Errorf("namespace %s has no RoleBinding %s; create it, for the ClusterRole %[2]s and Chancery's ServiceAccount", namespace, binding)
	case Denied:
		return fmt.Errorf("the gateway may not list the Secrets of namespace %s; its RoleBinding %s must bind the ClusterRole %[2]s to Chancery's ServiceAccount",
			namespace, binding)
	case Unlisted:
		return fmt.Errorf("the gateway may not list the RoleBindings named %s; allow list and watch on them, and create one in namespace %s", binding, namespace)
	}
	return nil
}

// lookUp returns the state that applies to a namespace, or "" if it is unknown.
func lookUp(v *snapshot.View, namespace string) (state State, binding string) {
	for _, scope := range []string{namespace, ""} {
		for _, state := range []State{Bound, Denied, Unbound, Unlisted} {
			if o := v.Get(snapshot.KindSecret, scope, string(state)); IsRecord(o) {
				return state, o.Spec.(record).binding
			}
		}
	}
	return "", ""
}
