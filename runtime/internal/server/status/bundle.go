package status

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/gateway-api/pkg/consts"

	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var crdResource = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// followBundleVersion keeps the SupportedVersion condition up to date until ctx ends.
func (w *Writer) followBundleVersion(ctx context.Context) {
	w.watchMetadata(ctx, crdResource, "", func(crds map[string]*metav1.PartialObjectMetadata) {
		unmet := checkBundleVersion(crds)
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.unsupportedVersion != unmet {
			w.unsupportedVersion, w.stale = unmet, true
			w.wake()
		}
	})
}

// checkBundleVersion returns SupportedVersion=False if a Gateway API CRD is from an unknown release, and otherwise the zero value.
func checkBundleVersion(crds map[string]*metav1.PartialObjectMetadata) ir.Condition {
	newest := version.MustParseGeneric(consts.BundleVersion)
	var unsupported []string
	for _, r := range kube.Resources() {
		crd := crds[r.Name+"."+r.Group]
		if r.Group != gatewayGroup || crd == nil {
			continue
		}
		bundle := crd.Annotations[consts.BundleVersionAnnotation]
		if v, err := version.ParseGeneric(bundle); err != nil || v.Major() != newest.Major() || v.Minor() > newest.Minor() {
			unsupported = append(unsupported, fmt.Sprintf("%s %q", r.Name, bundle))
		}
	}
	if len(unsupported) == 0 {
		return ir.Condition{}
	}
	return ir.Condition{Type: "SupportedVersion", Reason: "UnsupportedVersion", Message: fmt.Sprintf(
		"expected Gateway API CRDs with a bundle version from v1.0 to v1.%d, found %s; unknown fields are not applied", newest.Minor(), strings.Join(unsupported, ", "))}
}
