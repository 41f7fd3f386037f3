package envoy

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEditedVirtualHostEqualsANewOne(t *testing.T) {
	t.Parallel()
	e, routes := NewEmitter(Options{}), []*ir.Route{featureRoute(t, "open", "")}
	one, two := []string{"a.test"}, []string{"a.test", "b.test"}
	for step, hosts := range [][]*ir.VirtualHost{
		{{Name: "v", Domains: one}},
		{{Name: "v", Domains: one, Routes: routes}},
		{{Name: "v", Domains: two}},
		{{Name: "v", Domains: two, HTTP3Port: 443}},
		{{Name: "takes-a-domain", Domains: one}, {Name: "v", Domains: two}},
		{{Name: "v", Domains: two}},
	} {
		prog := featureProgram()
		prog.RouteConfigs[0].VirtualHosts = hosts
		if Version(e.Emit(prog).Resources) != Version(NewEmitter(Options{}).Emit(prog).Resources) {
			t.Errorf("step %d: the result depends on the previous virtual host", step)
		}
	}
}
