package envoy

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// splits replace a forwarding route whose configuration depends on the request with variants, in order of precedence. The last
// variant has the route's own match. A split returns nil for a route that it does not concern.
var splits = []func(*ir.Route) []*ir.Route{secureSessionCookie, pinSessionBackend, preferZstd}

// variant returns a copy of the route for the requests with a header.
func variant(r *ir.Route, header ir.ValueMatch) *ir.Route {
	out := *r
	out.Match.Headers = append(slices.Clip(r.Match.Headers), header)
	return &out
}

// variantsOf returns the routes that replace r. It returns fewer than two if r needs none.
func variantsOf(r *ir.Route) []*ir.Route {
	if hasFixedCORS(r) {
		return []*ir.Route{preflightVariant(r), r}
	}
	maySplit := len(r.Features) > 0 || hasZstdAmongOthers(r)
	if r.Forward == nil || !maySplit {
		return nil
	}
	list := []*ir.Route{r}
	for _, split := range splits {
		for i, route := range slices.Backward(list) {
			if variants := split(route); variants != nil {
				list = slices.Replace(list, i, i+1, variants...)
			}
		}
	}
	return list
}

// withVariants replaces the encoding of a valid route with that of its variants.
func (e *Emitter) withVariants(r *ir.Route, p *encodedRoute) *encodedRoute {
	if p.closed || p.framed == nil {
		return p
	}
	list := variantsOf(r)
	if len(list) < 2 {
		return p
	}
	var framed [][]byte
	var sets []*guards.Set
	for i, route := range list {
		v := p
		switch {
		case route == r:
		case hasFixedCORS(r):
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
