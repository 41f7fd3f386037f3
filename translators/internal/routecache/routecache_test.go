package routecache

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSweepBoundsTheCacheAndKeepsUsedRoutes(t *testing.T) {
	t.Parallel()
	c, unchanged := New[int](), &ir.Route{}
	c.Entries[unchanged] = 0
	for edit := range 10 * slack {
		edited := &ir.Route{}
		c.Entries[edited] = edit
		c.Sweep([]*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{{Routes: []*ir.Route{unchanged, edited}}}}})
		if _, kept := c.Entries[unchanged]; !kept || c.Entries[edited] != edit {
			t.Fatalf("edit %d evicts a route of the program", edit)
		}
		if len(c.Entries) > 4+slack {
			t.Fatalf("edit %d leaves %d entries for two routes", edit, len(c.Entries))
		}
	}
}
