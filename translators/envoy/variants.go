package envoy

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withVariants replaces the encoding of a valid route with that of its variants.
func (e *Emitter) withVariants(r *ir.Route, p *encodedRoute) *encodedRoute {
	if p.closed || p.framed == nil {
		return p
	}
	list := filters.VariantsOf(r)
	if len(list) < 2 {
		return p
	}
	var framed [][]byte
	var sets []*guards.Set
	for i, route := range list {
		v := p
		switch {
		case route == r:
		case r.HasFixedCORS():
			v, p.usesUnavailable = e.buildRoute(r, route, nil, e.routeFeatures(route)), true
		default:
			v = e.buildRoute(r, route, e.missingClusters(route), e.routeFeatures(route))
		}
		// The requests of a variant whose only cluster is missing go to the next one.
		if !v.closed || i == len(list)-1 {
			framed = append(framed, v.framed)
			if v.guards != nil {
				sets = append(sets, v.guards...)
			} else if v.framed != nil {
				sets = append(sets, nil)
			}
		}
	}
	p.framed, p.guards = slices.Concat(framed...), sets
	p.hash, p.hasVariants = wire.Hash(p.framed), true
	return p
}
