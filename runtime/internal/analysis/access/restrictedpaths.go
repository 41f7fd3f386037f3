package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// Unlike other guards, restrictedPaths covers only some requests of a route, so each prefix has its own candidate. The route for
// /shop can lose the restriction of /metrics without opening anything.

// compareRestrictions returns a widening for each restricted prefix of a baseline rule that the route opens to further clients.
func (c *connection) compareRestrictions(was *rule, now *ir.Route) (out []Widening) {
	// The branches of a split have the same RoutePolicy guards.
	i := slices.IndexFunc(was.routes, func(r *ir.Route) bool {
		return servesContent(r) && slices.ContainsFunc(r.Features, (*ir.Feature).RestrictsPaths)
	})
	if i < 0 || c.removal != nil || isUsersRedirect(now) {
		return nil
	}
	old, current := servedRoute{c.base, was.routes[i]}, servedRoute{c.next, now}
	lost := current.lostRestrictions(old)
	if c.detailed && now.Forward != nil && old.route.Forward != nil && !sameRewrite(old.route, now) {
		if path, forwarded := now.RewrittenToRestricted(); path != "" {
			detail := "the backend receives the restricted path " + forwarded
			lost = append(lost, strength.Weakening{Guard: strength.RestrictedPaths, Detail: detail, Origins: now.Origins, Prefix: path})
		}
	}
	for _, weakening := range lost {
		w := Widening{Kind: Weakened, Weakenings: []strength.Weakening{weakening}, Authenticated: strength.AnyAsksEveryClient(current.guards()),
			Route: now, Origins: now.Origins, Baseline: old.route, BaselineOrigins: old.route.Origins}
		if now.Forward != nil {
			w.Backends = c.next.backends(now.Forward.Clusters)
		}
		out = append(out, w)
	}
	return out
}

func restrictionsOf(policy *ir.RoutePolicy) (g ir.Guards) {
	for _, guard := range policy.Guards {
		if guard.Feature.RestrictsPaths() {
			g.Features = append(g.Features, guard.Feature)
		}
	}
	return g
}

// belowPrefix returns the conditions for the paths of a restricted prefix, which may be "".
func belowPrefix(prefix string) []condition {
	if prefix == "" {
		return nil
	}
	m, _ := ir.RestrictedMatch(prefix)
	return conditions(m, "")
}

// limitToPrefix makes the conditions of a closing select every spelling of a restricted prefix, unless their own path is narrower.
func limitToPrefix(closed []condition, prefix string) {
	if prefix != "" && len(closed[0].literalPrefix()) < len(prefix) {
		m, _ := ir.RestrictedMatch(prefix)
		closed[0] = pathIs(ir.ValueRegex, m.PathSpellings(), false)
	}
}

// lostRestrictions returns the prefixes that another route restricts, and for which r admits further clients.
func (r servedRoute) lostRestrictions(other servedRoute) []strength.Weakening {
	c := strength.Comparison{Base: other.place(), Next: r.place()}
	return c.OfRestrictedPaths(other.route, r.route)
}
