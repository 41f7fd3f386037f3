package installation

import (
	"encoding/json"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// The ID in an annotation can be misspelled, so --ignore-other-installations does not exclude the guards of a RoutePolicy.

var (
	guardFields = v1alpha1.FieldNames(v1alpha1.ClassGuard)
	// ignoredFields are those that a policy's guards do not need. skipGuards would lift the guards of this installation.
	ignoredFields = append(v1alpha1.FieldNames(v1alpha1.ClassTrafficSetting), "skipGuards")
)

// hasGuard reports whether the object is a RoutePolicy with a guard. It needs only Raw, and no decoded spec.
func hasGuard(o *snapshot.Object) bool {
	if o.GroupKind() != v1alpha1.KindRoutePolicy {
		return false
	}
	var doc struct {
		Spec map[string]json.RawMessage `json:"spec"`
	}
	if json.Unmarshal(o.Raw, &doc) != nil {
		return true
	}
	listsField, _ := api.AllowListsOf(o)
	return listsField != "" || slices.ContainsFunc(guardFields, func(name string) bool { return doc.Spec[name] != nil })
}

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
