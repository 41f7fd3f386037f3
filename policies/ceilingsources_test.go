package policies_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSourcesNameTheCeilingAndItsPolicy(t *testing.T) {
	c := policyCompiler(rules("m.rego", `package chancery.merge.m

resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"`))
	slowPolicy := doc("chancery.dev/v1alpha1", "RoutePolicy", "shop/slow",
		"targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: x}], timeouts: {request: 2m}")
	for name, objects := range map[string]string{
		"the route's own value": httpRoute("HTTPRoute", ", timeouts: {request: 2m}"),
		"a RoutePolicy's value": httpRoute("HTTPRoute", "") + slowPolicy,
	} {
		r := c.Compile(snapshotOf(t, platform()+objects+shopTenant+platformModule("cluster_request_timeout_ms: 7000")))
		var got ir.Source
		for _, config := range r.Program.RouteConfigs {
			for _, host := range config.VirtualHosts {
				for _, route := range host.Routes {
					if route.Forward != nil && route.Origins[0].Kind == "HTTPRoute" {
						got, _ = route.Sources.Of("timeouts.request")
					}
				}
			}
		}
		if got.Object.String() != "Module/platform/ambassador" || got.Ceiling != "m" || got.Asked != 120000 {
			t.Errorf("%s: got %+v with\n%s", name, got, lines(r.Diagnostics))
		}
	}
}
