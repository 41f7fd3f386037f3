package admission

import (
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// withAppliedNulls returns the request with the empty guards of its manifest. A client-side apply removes "ipAllow: null" from the
// object, and records it only in an annotation.
func withAppliedNulls(q *admissionRequest) *admissionRequest {
	var o unstructured.Unstructured
	if o.UnmarshalJSON(q.Object) != nil || o.GroupVersionKind().Group != policy.Group {
		return q
	}
	manifest := o.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
	old, _ := readVersion(q.OldObject)
	if manifest == old.Metadata.Annotations[corev1.LastAppliedConfigAnnotation] {
		return q // The annotation describes an earlier write, which must not block a patch.
	}
	applied, _ := readVersion([]byte(manifest))
	spec, _ := o.Object["spec"].(map[string]any)
	_, hasDenyList := spec["ipDeny"]
	sent := string(encode(spec))
	for _, path := range policy.NullableFields(o.GetKind()) {
		restoreNull(spec, applied.content["spec"], path)
	}
	restored := *q
	// Rejecting a new policy would leave its targets without its other guards. After a rejected update, the stored guards still apply.
	_, hasRestoredList := spec["ipDeny"]
	if q.Operation == "CREATE" && hasRestoredList && !hasDenyList && salvage.ShowsAccessGuard(o.Object) {
		delete(spec, "ipDeny")
		restored.hasDroppedDenyList = true
	}
	restored.hasDroppedNull = string(encode(spec)) != sent
	text, err := json.Marshal(o.Object)
	if err != nil { // not expected: o was decoded from JSON
		return q
	}
	restored.Object = text
	return &restored
}

func droppedDenyListWarning(o *snapshot.Object) snapshot.Diagnostic {
	return o.About(snapshot.Warning, api.CodeNoValue, "spec.ipDeny", "the field has no value, so the policy is stored without it",
		"set a value or remove the field, or the next edit of the manifest is rejected")
}

// restoreNull copies a null at a path of policy.NullableFields, unless the object has a value there.
func restoreNull(object, applied any, path string) {
	to, _ := object.(map[string]any)
	from, _ := applied.(map[string]any)
	step, rest, _ := strings.Cut(path, ".")
	name, isList := strings.CutSuffix(step, "[]")
	value, isWritten := from[name]
	switch {
	case to == nil, !isWritten:
	case isList:
		items, _ := to[name].([]any)
		appliedItems, _ := value.([]any)
		for i := range min(len(items), len(appliedItems)) {
			restoreNull(items[i], appliedItems[i], rest)
		}
	case rest != "":
		restoreNull(to[name], value, rest)
	case value == nil && to[name] == nil:
		to[name] = nil
	}
}
