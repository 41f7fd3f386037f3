package status

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/gateway-api/pkg/consts"
)

func TestSupportedBundleVersions(t *testing.T) {
	for bundle, want := range map[string]bool{"v1.0.0": true, "v1.6.3": true, "v1.7.1": true, "v1.8.0": false, "v2.0.0": false, "": false} {
		crd := &metav1.PartialObjectMetadata{}
		crd.Annotations = map[string]string{consts.BundleVersionAnnotation: bundle}
		unmet := checkBundleVersion(map[string]*metav1.PartialObjectMetadata{"gateways." + gatewayGroup: crd})
		if isSupported := unmet.Type == ""; isSupported != want {
			t.Errorf("%q: got %+v", bundle, unmet)
		}
	}
}
