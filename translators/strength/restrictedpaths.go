package strength

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares restrictedPaths, which covers only some requests of a route.

// OfRestrictedPaths returns the prefixes that old restricts, and for which current admits further clients.
func (c *Comparison) OfRestrictedPaths(old, current *ir.Route) (out []Weakening) {
	was, now := ir.GuardsOf(c.Base.Chain, old), ir.GuardsOf(c.Next.Chain, current)
	for _, prefix := range RestrictedPrefixes(was) {
		if m, _ := ir.RestrictedMatch(prefix); !m.MayOverlap(&current.Match) {
			continue
		}
		w := Weakening{Guard: RestrictedPaths, Origins: slices.Concat(old.Origins, current.Origins), Client: NewClientBelow(prefix, was, now, &current.Match), Prefix: prefix}
		switch {
		case w.Client.Exists():
			w.Detail = "the restricted path " + prefix + " no longer rejects client address " + w.Client.String()
		case c.ClientAddressDiffers() && newlyAllowed(noClient, rulesBelow(withoutAwaitedLists(now), prefix)).Exists():
			w.Detail, w.Replaced = "for the restricted path "+prefix+", "+differentHop, true
			w.Origins = slices.Concat(w.Origins, c.Base.Chain.Origins, c.Next.Chain.Origins)
		default:
			continue
		}
		for _, f := range slices.Concat(was.Features, current.Features) {
			if f.RestrictsPaths() {
				w.Origins = append(w.Origins, f.Origins...)
			}
		}
		out = append(out, w)
	}
	return out
}

// NewClientBelow returns a client that now admits below a prefix and was rejects, if one exists. m is the match of the route with now.
func NewClientBelow(prefix string, was, now ir.Guards, m *ir.Match) Client {
	// For the route /actuator/env, a restriction of that path is as good as one of /actuator.
	endsAtSegment := m.PathKind == ir.PathSegments || m.PathKind == ir.PathExact
	if endsAtSegment && len(m.Path) > len(prefix) {
		prefix = m.Path
	}
	was, now = knownAddressGuards(was, now)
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

// RestrictedPrefixes returns the sorted prefixes of all restrictedPaths.
func RestrictedPrefixes(g ir.Guards) (prefixes []string) {
	for _, f := range g.Features {
		prefixes = append(prefixes, f.Traits().Paths...)
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}
