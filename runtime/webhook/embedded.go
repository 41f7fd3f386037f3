package webhook

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// embedded returns the objects that the annotation of o defines, except those that another object of live defines already, and
// the diagnostics from reading them. o may be nil.
func embedded(live *snapshot.Snapshot, o *snapshot.Object) (objects []*snapshot.Object, found []snapshot.Diagnostic) {
	if o == nil {
		return nil, nil
	}
	for _, d := range manifest.Annotations(o) {
		if found = append(found, d.Warnings...); d.Err != nil {
			found = append(found, *d.Err)
			continue
		}
		children, problems := api.DecodeAll(d.JSON, snapshot.Source{}, o)
		found = append(found, problems...)
		for _, child := range children {
			if there := live.Get(child.GroupKind(), child.Namespace, child.Name); there == nil || there.Root().Ref == o.Ref {
				objects = append(objects, child)
			}
		}
	}
	return objects, found
}
