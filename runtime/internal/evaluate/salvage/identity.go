package salvage

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// completeIdentity infers a document's missing apiVersion or kind, so that the mistake counts as a broken edit instead of a
// deletion. It also names a nameless RoutePolicy, which can then close its targets.
func completeIdentity(text []byte) []byte {
	body := decodeJSON(text)
	kind, found := likelyKind(body)
	if !found {
		return text
	}
	changed := false
	fill := func(object map[string]any, field, value string) {
		if written, _ := object[field].(string); written == "" {
			object[field], changed = value, true
		}
	}
	fill(body, "apiVersion", kind.Group+"/unknown")
	fill(body, "kind", kind.Kind)
	if metadata, ok := body["metadata"].(map[string]any); ok && kind == v1alpha1.KindRoutePolicy {
		fill(metadata, "name", fmt.Sprintf("unnamed-%.4x", sha256.Sum256(text)))
	}
	if changed {
		return encodeJSON(body)
	}
	return text
}

// likelyKind returns the kind outside the core group that a document names, even under a misspelled key such as "Kind".
func likelyKind(body map[string]any) (snapshot.GroupKind, bool) {
	apiVersion, _ := body["apiVersion"].(string)
	names := []any{body["kind"]}
	if body["kind"] == nil {
		names = slices.Collect(maps.Values(body))
		hasTargets := lookup(body, "spec", "targetRefs") != nil || lookup(body, "spec", "targetSelectors") != nil
		if hasTargets && apiVersion != "" {
			names = append(names, v1alpha1.KindRoutePolicy.Kind)
		}
	}
	for _, k := range slices.Backward(api.Kinds()) { // Kubernetes' Ingress before Knative's
		groupFits := apiVersion == "" || strings.HasPrefix(apiVersion, k.Group+"/")
		if k.Group != "" && groupFits && slices.Contains(names, any(k.Kind)) {
			return k, true
		}
	}
	return snapshot.GroupKind{}, false
}
