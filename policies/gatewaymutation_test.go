package policies_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api"
)

func TestIneffectiveMutationDoesNotCloseAGateway(t *testing.T) {
	t.Parallel()
	policy := mutator("p", "", `mutate contains {"op": "set", "path": "spec.timeout_ms", "value": 5}`)
	policy = strings.Replace(policy, "[Mapping]", "[Mapping, Gateway.gateway.networking.k8s.io]", 1)
	gateway := doc(gatewayV1, "Gateway", "shop/g", "gatewayClassName: c, listeners: [{name: a, protocol: HTTP, port: 80}]")
	admitted, found := admitter(rules("p.rego", policy)).Admit(snapshotOf(t, gateway))
	o := admitted.Get(api.KindGateway, "shop", "g")
	if o == nil || o.Undecoded != nil || !strings.Contains(lines(found), "has no field spec.timeout_ms") {
		t.Errorf("want an unchanged Gateway and a warning, got %v\n%s", o, lines(found))
	}
}
