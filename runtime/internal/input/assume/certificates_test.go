package assume

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
)

func TestEstimatesShareOnePreviewOfEachCompiler(t *testing.T) {
	t.Parallel()
	gateway := objecttest.Decode(t, `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: shop},
		spec: {gatewayClassName: c, listeners: [{name: l, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: missing}]}}]}}`)
	objects := snapshot.Empty().Derive([]*snapshot.Object{gateway}, nil, nil)
	shop := &tenancy.Tenant{Name: "shop", Namespaces: []string{"shop"}}
	var estimator HeapEstimator
	previews := map[*translators.Compiler]bool{}
	for compilers := 1; compilers <= 2; compilers++ {
		compiler := translators.New(translators.Options{})
		for range 3 {
			r, err := estimator.WeighWithCertificates(compiler.Compile(objects), shop)
			if r == nil {
				t.Fatalf("got no estimate, and the error %v", err)
			}
			previews[r.Intermediate.Compiler] = true
		}
		if len(previews) != compilers {
			t.Errorf("got %d previews for %d compilers", len(previews), compilers)
		}
	}
}
