package api

import (
	"bytes"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// BlockingResponse is the result of GuardFields for a response with a 4xx status, such as 403 for /metrics.
const BlockingResponse = "response"

var guardNames = v1alpha1.FieldNames(v1alpha1.ClassGuard)

// GuardFields returns the fields with which a RoutePolicy rejects requests, and nil for another object or for nil. The annotation
// allow-lists counts as ipAllow. It reads only Raw and the metadata, so the spec need not be decoded.
func GuardFields(o *snapshot.Object) (fields []string) {
	if o == nil || o.GroupKind() != v1alpha1.KindRoutePolicy {
		return nil
	}
	for name, value := range jsonobject.Members(member(o.Raw, "spec")) {
		isBlocking := string(name) == BlockingResponse && bytes.HasPrefix(member(value, "status"), []byte("4"))
		if isBlocking || slices.Contains(guardNames, string(name)) {
			fields = append(fields, string(name))
		}
	}
	if field, _ := AllowListsOf(o); field != "" && !slices.Contains(fields, "ipAllow") {
		fields = append(fields, "ipAllow")
	}
	return fields
}

// HasGuard reports whether the object has GuardFields.
func HasGuard(o *snapshot.Object) bool { return len(GuardFields(o)) > 0 }
