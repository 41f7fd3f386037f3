package api_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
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

func TestMisplacedPolicyNames(t *testing.T) {
	for metadata, want := range map[string]struct {
		names    string
		warnings int
	}{
		`"annotations":{"chancery.dev/route-policies":"a"}`:     {"a", 0},
		`"annotation":{"chancery.dev/route-policies":"a"}`:      {"a", 1},
		`"chancery.dev/route-policies": "a,b"`:                  {"a,b", 1},
		`"annotations":{"getambassador.io/route-policies":"a"}`: {"a", 1},
		`"annotations":{"route-policies":"a"}`:                  {"a", 1},
		`"labels":{"route-policies":"a"}`:                       {"", 1},
		`"annotations":{"example.dev/route-policies":"a"}`:      {"", 0},
		`"labels":{"app":"route-policies"}`:                     {"", 0},
	} {
		o, found := api.Decode([]byte(`{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"x",`+metadata+`},"spec":{}}`), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(metadata, found)
		}
		stored, _ := api.Decode(o.Raw, snapshot.Source{}, nil)
		if got := stored.Annotations["chancery.dev/route-policies"]; got != want.names || len(found) != want.warnings {
			t.Errorf("%s: names %q, diagnostics %v", metadata, got, found)
		}
	}
}
