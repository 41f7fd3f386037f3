package fallback

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Outdated maps listeners, route configurations and virtual hosts to the earlier ones whose output a failed stage serves in their place.
type Outdated map[any]any

// Closer returns the program that stands for what is served, and closes the requests that it handles more openly than current does.
// repaired selects the widenings that a later pass removes.
func (o Outdated) Closer(current *ir.Program, repaired func(access.Widening) bool) (*ir.Program, *access.Closer) {
	if len(o) == 0 {
		return current, &access.Closer{}
	}
	served := *current
	served.Listeners = earlier(o, current.Listeners)
	served.RouteConfigs = ir.Replace(earlier(o, current.RouteConfigs), func(c *ir.RouteConfig) *ir.RouteConfig {
		if hosts := earlier(o, c.VirtualHosts); !slices.Equal(hosts, c.VirtualHosts) {
			c = new(*c)
			c.VirtualHosts = hosts
		}
		return c
	})
	comparer, closer := access.Comparer{IgnoreServerName: true}, &access.Closer{}
	closer.Set(slices.DeleteFunc(comparer.Compare(current, &served), func(w access.Widening) bool { return !w.Opens() || repaired(w) }), nil)
	return &served, closer
}

func earlier[Node any](o Outdated, nodes []*Node) []*Node {
	return ir.Replace(nodes, func(n *Node) *Node {
		previous, _ := o[n].(*Node)
		return cmp.Or(previous, n)
	})
}
