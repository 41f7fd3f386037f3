package gateway

import (
	"cmp"
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// programHistory has the last published program, and the last one that Envoy has fully accepted. Gateway.mu guards it.
type programHistory struct {
	publication uint64
	published   *ir.Program
	accepted    *ir.Program
}

// recordPublished records the program of a publication.
func (g *Gateway) recordPublished(p *ir.Program, publication uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.programs.published, g.programs.publication = p, publication
	g.onACKChange(0) // Envoy may have responded already
}

// markAccepted records the published program as accepted if all of it has been acknowledged. The caller has found no open NACK.
func (g *Gateway) markAccepted(ctx context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	poll, cancel := context.WithCancel(ctx)
	cancel() // poll without waiting
	if a := &g.programs; a.published != nil && a.published != a.accepted && g.server.Acknowledged(poll, a.publication) == nil {
		a.accepted = a.published
	}
}

// blame returns the objects whose edits Envoy rejected. A route configuration or filter slot holds the settings of many objects, and
// Envoy names none, so it selects those that changed since Envoy last accepted everything.
func (g *Gateway) blame(n *xds.NACK) []ir.Origin {
	g.mu.Lock()
	a := g.programs
	g.mu.Unlock()
	if a.published == nil {
		return n.Origins
	}
	var changed []ir.Origin
	switch n.Type {
	case ir.TypeRouteConfig:
		changed = changedRoutes(cmp.Or(a.accepted, &ir.Program{}), a.published, n.Names)
	case ir.TypeExtension:
		guards := changedGuards(cmp.Or(a.accepted, &ir.Program{}).RouteConfigs, a.published.RouteConfigs)
		changed = slices.DeleteFunc(slices.Clone(n.Origins), func(o ir.Origin) bool { return !guards[o] })
	}
	if len(changed) == 0 {
		return n.Origins
	}
	slices.SortFunc(changed, ir.Origin.Compare)
	return slices.Compact(changed)
}

// changedRoutes returns the origins of the new and changed routes and guards in the named route configurations.
func changedRoutes(old, new *ir.Program, names []string) (origins []ir.Origin) {
	unnamed := func(c *ir.RouteConfig) bool { return !slices.ContainsFunc(names, c.ServedAs) }
	before, after := slices.DeleteFunc(slices.Clone(old.RouteConfigs), unnamed), slices.DeleteFunc(slices.Clone(new.RouteConfigs), unnamed)
	for o, changed := range changedGuards(before, after) {
		if changed {
			origins = append(origins, o)
		}
	}
	accepted := map[*ir.Route]bool{}
	for r := range ir.AllRoutes(before) {
		accepted[r] = true
	}
	for r := range ir.AllRoutes(after) {
		if !accepted[r] {
			origins = append(origins, r.Origins...)
		}
	}
	return origins
}

// changedGuards returns the origins of the new and changed route features.
func changedGuards(old, new []*ir.RouteConfig) map[ir.Origin]bool {
	accepted, origins := map[*ir.Feature]bool{}, map[ir.Origin]bool{}
	for r := range ir.AllRoutes(old) {
		for _, f := range r.Features {
			accepted[f] = true
		}
	}
	for r := range ir.AllRoutes(new) {
		for _, f := range r.Features {
			for _, o := range f.Origins {
				origins[o] = origins[o] || !accepted[f]
			}
		}
	}
	return origins
}
