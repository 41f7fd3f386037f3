// Package object has the lookups and the tests of kind that the parts of the evaluator share.
package object

import (
	"path"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// Get returns the object with this reference, or nil.
func Get(s *snapshot.Snapshot, ref snapshot.Ref) *snapshot.Object {
	return s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// Hash identifies a version of an object. It is zero for nil, so an absent object differs from every version.
func Hash(o *snapshot.Object) snapshot.Hash {
	if o == nil {
		return snapshot.Hash{}
	}
	return o.Hash
}

// Recreated reports whether two UIDs prove that an object was deleted and created again. Objects from files have no UID.
func Recreated(oldUID, newUID string) bool { return oldUID != "" && newUID != "" && oldUID != newUID }

// StoredName returns the name under which replicas share records about an object.
func StoredName(ref snapshot.Ref) string {
	return path.Join(ref.Namespace, ref.Kind+"."+ref.Group+"_"+ref.Name)
}

// IsMapping reports whether the object is a Mapping or a TCPMapping. Unlike other routes, these have only one rule.
func IsMapping(ref snapshot.Ref) bool { return strings.HasSuffix(ref.Kind, "Mapping") }

// IsRoutePolicy reports whether the object is a RoutePolicy.
func IsRoutePolicy(ref snapshot.Ref) bool { return ref.GroupKind() == v1alpha1.KindRoutePolicy }

// ConfiguresEvaluation reports whether the object configures policies or Wasm modules, as a Policy, Tenant or Translator does.
// The stages that read these objects keep their own previous versions.
func ConfiguresEvaluation(ref snapshot.Ref) bool {
	return ref.Group == v1alpha1.KindRoutePolicy.Group && !IsRoutePolicy(ref)
}
