package envoy

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEachVariantIsEncodedOnce(t *testing.T) {
	r := featureRoute(t, "session", `{"sessionPersistence": {"cookie": "s"}}`)
	r.Features[0].SessionPersistence.HTTPSAttributes = []string{"Secure"}
	if out := clean(t, NewEmitter(Options{}).Emit(hostProgram([]*ir.Route{r}))); out.Units.Routes != 2 {
		t.Errorf("got %d encodings, want the route and its variant for HTTPS", out.Units.Routes)
	}
}
