package filters

import (
	"slices"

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

// VariantsOf returns the routes that replace r. It returns fewer than two if r needs none.
func VariantsOf(r *ir.Route) []*ir.Route {
	if r.HasFixedCORS() {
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
