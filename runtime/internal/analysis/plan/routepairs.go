package plan

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RoutePair is the old and the new route for one match. Old is nil for an added route, and Now for a removed one.
type RoutePair struct {
	Old, Now *ir.Route
	// Match is the MatchKey of both.
	Match string
}

// MatchKey describes a route's match, without its share of the traffic. It has the hidden values, so it must not be printed.
func MatchKey(r *ir.Route) string { return matchtext.Describe(wholeMatch(r)) }

// PairRoutes pairs Envoy's routes in two versions of a virtual host as Compare does, except that an edited match is a removal and
// an addition. The pairs have the new order, followed by the removed routes.
func PairRoutes(old, now []*ir.Route) (pairs []RoutePair) {
	was, is := placementsInHost(old), placementsInHost(now)
	oldRest, nowRest := pair(was, is, byObjectAndPlace)
	removed, _ := pair(oldRest, nowRest, byPlace)
	// Envoy takes the first route for a match, so two routes that swap their positions take over each other's requests.
	isSingle := func(p *placement) bool { return p.partner == nil }
	pair(slices.DeleteFunc(was, isSingle), slices.DeleteFunc(slices.Clone(is), isSingle), byPlace)
	for _, p := range is {
		found := RoutePair{Now: p.route, Match: p.match}
		if p.partner != nil {
			found.Old = p.partner.route
		}
		pairs = append(pairs, found)
	}
	for _, p := range removed {
		pairs = append(pairs, RoutePair{Old: p.route, Match: p.match})
	}
	return pairs
}

func placementsInHost(routes []*ir.Route) (all []*placement) {
	for _, r := range routes {
		all = append(all, &placement{servedRoute: &servedRoute{object: first(r.Origins), route: r, match: MatchKey(r)}})
	}
	return all
}
