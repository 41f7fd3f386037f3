package installation

import (
	"encoding/json"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// keepsGuards reports whether a part of an object applies despite --ignore-other-installations. The ID in an annotation can be
// misspelled, so the guards of a RoutePolicy do. A response does not count, because one installation often blocks a path that the
// other must serve.
func keepsGuards(o *snapshot.Object) bool {
	return slices.ContainsFunc(api.GuardFields(o), func(field string) bool { return field != api.BlockingResponse })
}

// ignoredFields are those that a policy's guards do not need. skipGuards would lift the guards of this installation.
var ignoredFields = append(v1alpha1.FieldNames(v1alpha1.ClassTrafficSetting), "skipGuards")

// appliedPart returns the object, or for a RoutePolicy whose guards alone apply, a copy without ignoredFields.
func (c Scope) appliedPart(o *snapshot.Object) *snapshot.Object {
	if o.GroupKind() != v1alpha1.KindRoutePolicy || !c.isForOther(o) {
		return o
	}
	var doc map[string]any
	_ = json.Unmarshal(o.Raw, &doc) // Raw is a JSON object.
	spec, _ := doc["spec"].(map[string]any)
	for _, name := range ignoredFields {
		delete(spec, name)
	}
	text, _ := json.Marshal(doc) // only plain values
	decoded, _ := api.Decode(text, o.Source, o.Parent)
	if decoded == nil {
		return o
	}
	part := *o
	part.Spec = decoded.Spec
	part.Raw = decoded.Raw
	part.Hash = decoded.Hash
	return &part
}
