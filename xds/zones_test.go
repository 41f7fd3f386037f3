package xds

import (
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEachClientGetsTheEndpointsForItsZone(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		s := newServer(Options{
			PreferZone: func(set *ir.Resource, zone string) *ir.Resource { return res(set.Type, set.Name, set.Version+zone) },
			Location:   func(n *core.Node) (zone, nodeName string) { return n.Cluster, n.Id },
		})
		s.Publish(small())
		conn := serve(t, s)
		open := func(nodeName, zone string) *client {
			c := connect(t, conn, delta)
			c.node = &core.Node{Id: nodeName, Cluster: zone}
			c.subscribe(ir.TypeEndpoint, "e1")
			return c
		}
		expect := func(c *client, version string) {
			t.Helper()
			if got := c.expect(ir.TypeEndpoint, []string{"e1"}).got["e1"]; got != version {
				t.Fatalf("%s got the version %s, want %s", c.node.Id, got, version)
			}
		}
		withZone, withNode := open("first", "a"), open("second", "")
		expect(withZone, "1a")
		expect(withNode, "1")

		s.SetNodeZones(func(string) string { return "b" })
		expect(withNode, "1b")

		s.SetNodeZones(func(string) string { return "" })
		s.PublishEndpoints([]*ir.Resource{res(ir.TypeEndpoint, "e1", "2")}, nil)
		expect(withZone, "2a")
		expect(withNode, "2b")

		s.SetNodeZones(func(string) string { return "c" })
		expect(withNode, "2c")
	})
}
