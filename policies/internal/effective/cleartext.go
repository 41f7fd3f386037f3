package effective

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// SetLinked records the program as it was before Wasm modules changed it. Call it before Update.
func (t *Tracker) SetLinked(p *ir.Program) { t.linked = p }

// linkedHost returns the version of a virtual host before Wasm modules ran, or v itself if they added it.
func (t *Tracker) linkedHost(config *ir.RouteConfig, v *ir.VirtualHost) *ir.VirtualHost {
	if t.linked == nil {
		return v
	}
	if linked := ir.Find(t.linked.RouteConfigs, config.Name); linked != nil && linked != config {
		return cmp.Or(ir.Find(linked.VirtualHosts, v.Name), v)
	}
	return v
}

// httpsOnly reports whether leading routes redirect or reject requests by x-forwarded-proto.
func httpsOnly(routes []*ir.Route) bool {
	for _, r := range routes {
		// The linker puts only its own routes and ACME challenges before the redirect.
		if insecure := slices.ContainsFunc(r.Match.Headers, matchesInsecure); insecure == r.Own {
			return insecure
		}
	}
	return false
}

func matchesInsecure(m ir.ValueMatch) bool {
	return m.Name == "x-forwarded-proto" && m.Value == "https" && m.Invert
}

// bypassing returns the routes that receive clear text although the linked host redirects or rejects it. The linker redirects each
// route separately, so a Wasm module can cause that by adding a route, changing a match or removing a redirect.
func bypassing(linked, changed *ir.VirtualHost) map[*ir.Route]bool {
	if linked == changed || !slices.ContainsFunc(linked.Routes, func(r *ir.Route) bool { return r.Own && strings.HasPrefix(r.Name, "insecure-") }) {
		return nil
	}
	intended := exposedRoutes(linked.Routes) // such as ACME challenges
	out := map[*ir.Route]bool{}
	for _, r := range exposedRoutes(changed.Routes) {
		allows := func(was *ir.Route) bool {
			if was.Name != r.Name {
				return false
			}
			m := overClearText(was.Match)
			m.Fraction = nil // a Wasm module may change the share of a canary
			return m.Covers(&r.Match)
		}
		if !slices.ContainsFunc(intended, allows) {
			out[r] = true
		}
	}
	return out
}

// exposedRoutes returns the forwarding routes whose clear-text requests no earlier route responds to.
func exposedRoutes(routes []*ir.Route) (out []*ir.Route) {
	var responders []*ir.Match
	last := 0 // redirects have the order of their routes, so each search starts at the previous result
	for _, r := range routes {
		if r.Forward == nil {
			responders = append(responders, overClearText(r.Match))
			continue
		}
		covers := func(m *ir.Match) bool { return m.Covers(&r.Match) }
		if i := slices.IndexFunc(responders[last:], covers); i >= 0 {
			last += i
		} else if !slices.ContainsFunc(responders[:last], covers) {
			out = append(out, r)
		}
	}
	return out
}

// overClearText returns m without the condition that every clear-text request meets.
func overClearText(m ir.Match) *ir.Match {
	m.Headers = slices.DeleteFunc(slices.Clone(m.Headers), matchesInsecure)
	return &m
}
