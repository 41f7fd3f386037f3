package webhook

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// embedded returns the objects that the annotation of o defines, except those that another object of live defines already, and
// the diagnostics from reading them. o may be nil.
func embedded(live *snapshot.Snapshot, o *snapshot.Object) (objects []*snapshot.Object, found []snapshot.Diagnostic) {
	if o == nil {
		return nil, nil
	}
	objects, found = api.DecodeAnnotation(o)
	objects = slices.DeleteFunc(objects, func(child *snapshot.Object) bool {
		existing := live.Get(child.GroupKind(), child.Namespace, child.Name)
		return existing != nil && existing.Root().Ref != o.Ref
	})
	return objects, found
}
