package status

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestProgrammedWaitsForAnEnvoyOfThePool(t *testing.T) {
	t.Parallel()
	const generation = 2
	for name, c := range map[string]struct {
		pool, connected string
		// programmedAt is the generation of the stored Programmed=True.
		programmedAt int64
		want         bool
	}{
		"main pool":                        {"", "", 0, true},
		"main pool without an Envoy":       {"", "a", 0, false},
		"named pool":                       {"a", "a", 0, true},
		"named pool without an Envoy":      {"a", "", 0, false},
		"Envoys that reconnect":            {"a", "", generation, true},
		"moved to a pool without an Envoy": {"a", "", generation - 1, false},
	} {
		gateway := &ir.Status{Object: snapshot.Ref{Group: gatewayGroup, Kind: "Gateway", Name: "g"},
			Service: &ir.GatewayService{Pool: c.pool}, Addresses: []ir.StatusAddress{{Value: "192.0.2.1"}}}
		set := &ir.Status{Object: snapshot.Ref{Group: gatewayGroup, Kind: "ListenerSet", Name: "s"}, Gateway: gateway.Object}
		observed := Observation{Statuses: []*ir.Status{gateway, set}, ConnectedPools: map[string]bool{c.connected: true}}
		for _, s := range observed.Statuses {
			t.Run(name+"/"+s.Object.Kind, func(t *testing.T) {
				stored := &unstructured.Unstructured{Object: map[string]any{"kind": s.Object.Kind}}
				if c.programmedAt > 0 {
					stored.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": programmed, "status": "True", "observedGeneration": c.programmedAt}}}
				}
				want := Outcome{Generation: generation, Status: s, Programmed: true, awaitedPool: observed.awaitedPool(s)}
				patch, _, _ := composeGateway(stored, composer{want: want})
				if wasProgrammed(patch["status"].(map[string]any), generation) != c.want {
					t.Errorf("got %v, want Programmed=%t", patch, c.want)
				}
			})
		}
	}
}
