package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares restrictedPaths. Unlike other guards, it covers only some requests of a route, so each prefix has its own
// candidate. The route for /shop can lose the restriction of /metrics without opening anything.

// compareRestrictions returns a widening for each restricted prefix of a baseline rule that the route opens to further clients.
func (c *connection) compareRestrictions(was *rule, now *ir.Route) (out []Widening) {
	// The branches of a split have the same RoutePolicy guards.
	i := slices.IndexFunc(was.routes, func(r *ir.Route) bool { return servesContent(r) && slices.ContainsFunc(r.Features, isRestriction) })
	if i < 0 || c.removal != nil || isUsersRedirect(now) {
		return nil
	}
	old, current := servedRoute{c.base, was.routes[i]}, servedRoute{c.next, now}
	lost := current.lostRestrictions(old)
	if c.detailed && now.Forward != nil && old.route.Forward != nil && !sameRewrite(old.route, now) {
		if path, forwarded := now.RewrittenToRestricted(); path != "" {
			detail := "the backend receives the restricted path " + forwarded
			lost = append(lost, Weakening{Guard: RestrictedPaths, Detail: detail, Origins: now.Origins, prefix: path})
		}
	}
	for _, weakening := range lost {
		w := Widening{Kind: Weakened, Weakenings: []Weakening{weakening}, Authenticated: current.guards().Authenticated(),
			Route: now, Origins: now.Origins, Baseline: old.route, BaselineOrigins: old.route.Origins}
		if now.Forward != nil {
			w.Backends = c.next.backends(now.Forward.Clusters)
		}
		out = append(out, w)
	}
	return out
}

// lostRestrictions returns the prefixes that another route restricts, and for which r admits further clients.
func (r servedRoute) lostRestrictions(other servedRoute) (out []Weakening) {
	was, c := other.guards(), connection{base: other.side, next: r.side}
	for _, prefix := range restrictedPrefixes(was) {
		if m, _ := ir.RestrictedMatch(prefix); !m.MayOverlap(&r.route.Match) {
			continue
		}
		w := Weakening{Guard: RestrictedPaths, Origins: originsOf(other.route, r.route), client: r.newClient(was, prefix), prefix: prefix}
		switch {
		case w.client.exists():
			w.Detail = "the restricted path " + prefix + " no longer rejects client address " + w.client.String()
		case c.clientAddressDiffers() && newlyAllowed(noClient, rulesBelow(withoutAwaitedLists(r.guards()), prefix)).exists():
			w.Detail, w.Replaced = "for the restricted path "+prefix+", "+differentHop, true
			w.Origins = slices.Concat(w.Origins, other.chain.Origins, r.chain.Origins)
		default:
			continue
		}
		for _, f := range slices.Concat(was.Features, r.route.Features) {
			if isRestriction(f) {
				w.Origins = append(w.Origins, f.Origins...)
			}
		}
		out = append(out, w)
	}
	return out
}

// newClient returns a client that the route admits below a prefix, and that the other guards reject there, if one exists.
func (r servedRoute) newClient(was ir.Guards, prefix string) clientAddress {
	// For the route /actuator/env, a restriction of that path is as good as one of /actuator.
	m := &r.route.Match
	endsAtSegment := m.PathKind == ir.PathSegments || m.PathKind == ir.PathExact
	if endsAtSegment && len(m.Path) > len(prefix) {
		prefix = m.Path
	}
	was, now := knownAddressGuards(was, r.guards())
	return newlyAllowed(rulesBelow(was, prefix), rulesBelow(now, prefix))
}

// rulesBelow returns the address rules that every request below a prefix must pass.
func rulesBelow(g ir.Guards, prefix string) []*ir.AddressRules {
	rules := g.AddressRules()
	for _, f := range g.Features {
		switch {
		case !f.RestrictedPaths.Covers(prefix):
		case len(f.RestrictedPaths.Allow) == 0:
			return noClient
		default:
			rules = append(rules, &ir.AddressRules{Allow: f.RestrictedPaths.Allow})
		}
	}
	return rules
}

func isRestriction(f *ir.Feature) bool { return f.Traits().Guard == ir.GuardPaths }

func restrictionsOf(policy *ir.RoutePolicy) (g ir.Guards) {
	for _, guard := range policy.Guards {
		if isRestriction(guard.Feature) {
			g.Features = append(g.Features, guard.Feature)
		}
	}
	return g
}

func restrictedPrefixes(g ir.Guards) (prefixes []string) {
	for _, f := range g.Features {
		prefixes = append(prefixes, f.Traits().Paths...)
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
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
