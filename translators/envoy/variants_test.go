package envoy

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEachVariantIsEncodedOnce(t *testing.T) {
	r := featureRoute(t, "upload", `{"bodyLimit": {"maxBytes": 3}}`)
	r.Forward.Upgrades = []string{"websocket"}
	if out := clean(t, NewEmitter(Options{}).Emit(hostProgram([]*ir.Route{r}))); out.Units.Routes != 2 {
		t.Errorf("got %d encodings, want the route and its variant for upgrades", out.Units.Routes)
	}
}
