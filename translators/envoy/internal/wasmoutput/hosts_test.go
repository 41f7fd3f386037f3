package wasmoutput

import (
	"bytes"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPatchedHeadRequiresTheOriginalHosts(t *testing.T) {
	t.Parallel()
	config := func(removedHeader string, hosts ...string) *ir.Resource {
		m := &routev3.RouteConfiguration{Name: "routes", ResponseHeadersToRemove: []string{removedHeader}}
		for _, name := range hosts {
			m.VirtualHosts = append(m.VirtualHosts, &routev3.VirtualHost{Name: name})
		}
		return wire.WithMessage(&ir.Resource{Type: ir.TypeRouteConfig, Name: m.Name}, m)
	}
	original := config("x-old", "a", "b")
	if head := PatchedHead(config("x-new", "a", "b"), original); head == nil || !bytes.Equal(head.Value, config("x-new").Value) {
		t.Errorf("got the head %v", head)
	}
	for _, hosts := range [][]string{nil, {"a"}, {"b", "a"}, {"a", "c"}, {"a", "b", "c"}, {"a", "b", ""}, {"c", "a", "b"}} {
		if PatchedHead(config("x-old", hosts...), original) != nil {
			t.Errorf("the hosts %q count as unchanged", hosts)
		}
	}
}
