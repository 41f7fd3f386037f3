package api_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api"
)

func TestMeansRoutePolicies(t *testing.T) {
	for want, keys := range map[bool][]string{
		true: {"chancery.dev/route-policies", "chancery.dev/route-policy", "chancery.dev/routePolicies", "chancery.dev/route_policies", "chancery.dev/rout-polices",
			"chancery.dev/route-policy-names", "chancery.dev/policies", "Chancery.dev/route-policies", "chancery.io/route-policies", "chancey.dev/route-policies", "chancery.dev.route-policies"},
		false: {"", "c", "chart", "checksum/route-policies", "example.dev/route-policies", "chancery.dev/confirm-withdrawal", "chancery.dev/ingress", "chancery.dev/replica", "chancery.dev/route-owner"},
	} {
		for _, key := range keys {
			if got := api.MeansRoutePolicies(key); got != want {
				t.Errorf("MeansRoutePolicies(%q) = %t", key, got)
			}
		}
	}
}
