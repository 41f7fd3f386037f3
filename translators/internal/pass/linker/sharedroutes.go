package linker

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sort"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file merges the routes of sections with those of Ingresses and Mappings, which keep their order. The narrower host comes first,
// then an exact path, then the longer path as written, then the Ingress. Default backends come last.
//
// A rule that is not served on a virtual host can still keep its place there. Otherwise an Ingress for / would serve its path without
// its guards.

// mergeKey is equal for virtual hosts with the same merged routes.
type mergeKey struct {
	set              *routeSet
	domain           string
	tls, behindProxy bool
}

// mergedRoutes is a route set that watches no buckets. Its diagnostics are those of the merge.
type mergedRoutes struct {
	routeSet
	refused []RouteRefusal
}

// sectionRule is a group of a section with its place among the groups of the Ingresses.
type sectionRule struct {
	*group
	rank ir.Rank
	// at is the number of the Ingresses' groups that precede it.
	at int
}

// hostRank is greater for a narrower host.
func hostRank(r *ir.Rank) int {
	switch {
	case r.Precedence <= ir.LastPrecedence:
		return -1
	case hostname.IsWildcard(r.Host):
		return len(r.Host)
	}
	return math.MaxInt
}

// compareRanks returns a positive number if a takes precedence.
func compareRanks(a, b *ir.Rank) int {
	return cmp.Or(cmp.Compare(hostRank(a), hostRank(b)), cmp.Compare(a.Precedence, b.Precedence), cmp.Compare(len(a.Path), len(b.Path)))
}

func (g *group) rank() *ir.Rank { return &g.fragments[0].Rank }

// mergedSet returns the routes of both APIs for a virtual host of a default listener.
func (l *Linker) mergedSet(h *hostPlan) *routeSet {
	shared := h.shared
	if len(shared.sets()) == 0 {
		return h.set
	}
	key := mergeKey{h.set, h.name(), shared.config.tls, shared.config.behindProxy}
	cache := l.topology.sharing.merged
	if cache[key] == nil {
		m := &mergedRoutes{routeSet: routeSet{host: h.set.host}}
		m.merge(h.set.ordered, l.sectionRules(m, h))
		cache[key] = m
	}
	shared.merged = cache[key]
	return &shared.merged.routeSet
}

// ruleID is equal for one match of a rule on all sections.
type ruleID struct {
	object     *snapshot.Object
	name, path string
}

// sectionRules returns the groups of the sections in their order.
func (l *Linker) sectionRules(m *mergedRoutes, h *hostPlan) (rules []sectionRule) {
	shared, v := h.shared, &l.routes.variants
	guards := wholeHostGuards(h.set, hostname.WithoutPort(h.name()))
	ranks, sources := map[ruleID]*ir.Rank{}, map[ruleID]*routeSet{}
	idOf := func(g *group) ruleID { return ruleID{g.fragments[0].Origin, g.fragments[0].Route.Name, g.rank().Path} }
	for _, set := range shared.sets() {
		for _, g := range set.ordered {
			// A route without hostnames has the hostname of each listener. It must not lose to an Ingress on only one of them.
			id := idOf(g)
			if ranks[id] == nil || compareRanks(g.rank(), ranks[id]) > 0 {
				ranks[id] = g.rank()
			}
			sources[id] = cmp.Or(sources[id], set)
			if sources[id] != set {
				continue
			}
			switch f := g.fragments[0]; {
			case set == shared.own:
				g = m.closeUnguarded(g, shared.section, guards[f.Origin.Namespace], v)
			case set == shared.secure && isChallenge(f):
				continue
			case set == shared.secure && shared.config.behindProxy:
				g = v.withhold(g, redirectedUnlessSecure)
			case set == shared.secure:
				g = v.withhold(g, redirected)
			case l.hasGuards(f):
				g = v.withhold(g, notFound)
			default:
				continue
			}
			rules = append(rules, sectionRule{group: g})
		}
	}
	for i := range rules {
		rules[i].rank = *ranks[idOf(rules[i].group)]
	}
	slices.SortStableFunc(rules, func(a, b sectionRule) int { return compareRanks(&b.rank, &a.rank) })
	return rules
}

// hasGuards reports whether the route of a section rejects some requests that an Ingress could forward.
func (l *Linker) hasGuards(f *ir.RouteFragment) bool {
	if f.Route.Redirect != nil || isChallenge(f) {
		return false
	}
	return l.guardedRoutes[f.Origin.Ref] > 0 || f.Route.Rejects() || slices.ContainsFunc(f.Route.Features, (*ir.Feature).ControlsAccess)
}

// wholeHostGuards returns a route of each namespace whose Ingress guards all requests for the name.
func wholeHostGuards(set *routeSet, name string) (byNamespace map[string]*ir.RouteFragment) {
	// As in ingress-nginx, the server of an exact name has none of the settings of a wildcard.
	hasExactName := func(g *group) bool {
		f := g.fragments[0]
		return f.Sole && f.Hosts.Value == name && !isChallenge(f)
	}
	isNamed := slices.ContainsFunc(set.ordered, hasExactName)
	byNamespace = map[string]*ir.RouteFragment{}
	for _, g := range set.ordered {
		for _, f := range g.fragments {
			if !f.GuardsHost || byNamespace[f.Origin.Namespace] != nil {
				continue
			}
			coversAsWildcard := !isNamed && hostname.Covers(f.Hosts.Value, name)
			if f.Hosts.Value == name || coversAsWildcard {
				byNamespace[f.Origin.Namespace] = f
			}
		}
	}
	return byNamespace
}

// closeUnguarded returns the group with 503 if its section is closed, or if it would lack the guard of an Ingress, which may be nil.
func (m *mergedRoutes) closeUnguarded(g *group, s *ir.SectionFragment, guard *ir.RouteFragment, v *variants) *group {
	f := g.fragments[0]
	if guard != nil && !isChallenge(f) {
		message := fmt.Sprintf("an annotation of %s guards the whole host %q, so the route responds with 503 there", guard.Origin.Ref, guard.Hosts.Value)
		m.diagnostics = appendDiagnostic(m.diagnostics, f, snapshot.Error, codeGuardedHost, "spec.hostnames", message, guardedHostHelp(guard.Origin))
		m.refused = append(m.refused, RouteRefusal{Section: s, Object: f.Origin, Why: message, Closed: true})
		return v.withhold(g, unavailable)
	}
	if isClosed(s) {
		return v.withhold(g, unavailable)
	}
	return g
}

func guardedHostHelp(ingress *snapshot.Object) string {
	for key := range ingress.Annotations {
		if strings.HasSuffix(key, "/auth-tls-secret") {
			return codeGuardedHost.Cure
		}
	}
	return "replace the annotation with a RoutePolicy on the Ingress and the route, or keep the path in an Ingress"
}

// merge puts each rule after the last group of the Ingresses that has at least its rank.
func (m *mergedRoutes) merge(ingresses []*group, rules []sectionRule) {
	// The Ingresses are ordered by their paths, and not by their hosts. highest has the highest rank from each position on.
	highest := make([]*ir.Rank, len(ingresses))
	byPath := map[string][]int{}
	for i, g := range slices.Backward(ingresses) {
		highest[i] = g.rank()
		if i+1 < len(highest) && compareRanks(highest[i+1], highest[i]) > 0 {
			highest[i] = highest[i+1]
		}
		if len(rules) > 0 && len(g.routes) > 0 && hostRank(g.rank()) <= hostRank(&rules[0].rank) {
			byPath[g.rank().Path] = append(byPath[g.rank().Path], i)
		}
	}
	var placed []sectionRule
	for _, r := range rules {
		r.at = sort.Search(len(highest), func(i int) bool { return compareRanks(highest[i], &r.rank) < 0 })
		placed = m.appendPlaces(placed, r, ingresses, byPath)
	}
	slices.SortStableFunc(placed, func(a, b sectionRule) int { return a.at - b.at })
	done := 0
	for _, r := range placed {
		m.ordered = append(append(m.ordered, ingresses[done:r.at]...), r.group)
		done = r.at
	}
	m.ordered = append(m.ordered, ingresses[done:]...)
	m.routes = make([]*ir.Route, 0, len(m.ordered))
	for _, g := range m.ordered {
		m.routes = append(m.routes, g.routes...)
		if isChallenge(g.fragments[0]) {
			m.always = append(m.always, g.routes...)
		}
	}
}

// appendPlaces appends the rule, and a copy in front of each earlier group that would take all its paths without outranking it.
// An Ingress without a host for /api precedes one for a.test and /, and so a rule without a host for /api/admin. The copy has the
// conditions of that group, so it takes no requests from others.
func (m *mergedRoutes) appendPlaces(placed []sectionRule, r sectionRule, ingresses []*group, byPath map[string][]int) []sectionRule {
	f := r.fragments[0]
	var overtaken, equal []int
	for end := range len(r.rank.Path) {
		for _, i := range byPath[r.rank.Path[:end+1]] {
			switch other := ingresses[i].rank(); {
			case hostRank(other) == hostRank(&r.rank) && other.Path == r.rank.Path && other.Exact == r.rank.Exact:
				equal = append(equal, i)
			case !other.Exact && compareRanks(&r.rank, other) > 0 && mayShareAPath(ingresses[i].routes[0], f.Route):
				overtaken = append(overtaken, i)
			}
		}
	}
	keeps := func(i int) bool {
		return slices.ContainsFunc(ingresses[i].fragments, func(other *ir.RouteFragment) bool { return !isOlderElsewhere(f.Origin, other.Origin) })
	}
	if slices.ContainsFunc(equal, keeps) {
		// A Wasm module can lower the rank of an exact path.
		r.at = max(r.at, slices.Max(equal)+1)
	} else {
		overtaken = append(overtaken, equal...)
		for _, i := range equal {
			m.reportTaken(ingresses[i], r)
		}
	}
	slices.Sort(overtaken)
	for _, i := range overtaken {
		if i >= r.at {
			break
		}
		if last := ingresses[i].routes[len(ingresses[i].routes)-1]; !hasConditions(last) {
			r.at = i
			break
		}
		var copies []*ir.Route
		for _, other := range ingresses[i].routes {
			copies = append(copies, limitedTo(r.routes, &other.Match)...)
		}
		placed = append(placed, sectionRule{group: &group{fragments: r.fragments, routes: copies}, at: i})
	}
	return append(placed, r)
}

func hasConditions(r *ir.Route) bool { return len(r.Match.Headers)+len(r.Match.Query) > 0 }

func mayShareAPath(a, b *ir.Route) bool {
	paths := ir.Match{PathKind: a.Match.PathKind, Path: a.Match.Path, IgnoreCase: a.Match.IgnoreCase}
	return paths.MayOverlap(&ir.Match{PathKind: b.Match.PathKind, Path: b.Match.Path})
}

// limitedTo returns copies of the routes with the header and query conditions of the match.
func limitedTo(routes []*ir.Route, m *ir.Match) []*ir.Route {
	out := withHeaders(routes, m.Headers)
	for _, r := range out {
		r.Match.Query = slices.Concat(r.Match.Query, m.Query)
	}
	return out
}

// reportTaken reports the Ingresses of a group whose requests all go to an older rule.
func (m *mergedRoutes) reportTaken(g *group, by sectionRule) {
	if r := by.routes[0]; r.Withheld != nil || hasConditions(r) {
		return
	}
	message := nameOf(by.fragments[0].Origin) + " already has the same host and path"
	for _, f := range g.fragments {
		// A wildcard still has its other names.
		if !strings.Contains(f.Rank.Host, "*") || f.Rank.Host == m.host.SNI {
			m.diagnostics = appendDiagnostic(m.diagnostics, f, snapshot.Error, codeMatchTaken, cmp.Or(f.At, "spec.prefix"), message, codeMatchTaken.Cure)
		}
	}
}

// withholding is the response that keeps the place of a rule.
type withholding uint8

const (
	unavailable withholding = iota
	notFound
	redirected
	// redirectedUnlessSecure responds with 404 if a proxy has terminated TLS, because the redirect would loop.
	redirectedUnlessSecure
)

// withheldKey selects the routes that replace one of a section.
type withheldKey struct {
	response withholding
	grpcOnly bool
}

var permanentToHTTPS = &ir.Redirect{HTTPS: true, Code: http.StatusPermanentRedirect}

// withhold returns the group of a section with a fixed response.
func (v *variants) withhold(g *group, response withholding) *group {
	source, key := g.fragments[0].Route, withheldKey{response, g.grpcOnly}
	if v.withheld[source] == nil {
		v.withheld[source] = map[withheldKey][]*ir.Route{}
	}
	if v.withheld[source][key] == nil {
		v.withheld[source][key] = withheldRoutes(g.routes[0], response)
	}
	return &group{key: g.key, fragments: g.fragments, routes: v.withheld[source][key]}
}

func withheldRoutes(r *ir.Route, response withholding) (routes []*ir.Route) {
	redirect := &ir.Route{Name: "insecure-redirect", Own: true, Role: ir.RoleRedirect, Match: r.Match, Redirect: permanentToHTTPS, Origins: r.Origins}
	switch response {
	case unavailable:
		routes = append(routes, r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidHost))
	case notFound:
		routes = append(routes, r.Closed(http.StatusNotFound, true).Because(ir.ReasonNoHost))
	case redirected:
		routes = append(routes, redirect)
	case redirectedUnlessSecure:
		routes = withHeaders([]*ir.Route{redirect}, []ir.ValueMatch{insecure})
		routes = append(routes, r.Closed(http.StatusNotFound, true).Because(ir.ReasonClearText))
	}
	routes[len(routes)-1].Withheld = r
	return routes
}

// countHostGuards keeps guardedHosts up to date, and returns whether it has gained or lost a name.
func (l *Linker) countHostGuards(old, now []*ir.RouteFragment) (changed bool) {
	for _, f := range now {
		if f.GuardsHost {
			l.guardedHosts[f.Hosts.Value]++
			changed = changed || l.guardedHosts[f.Hosts.Value] == 1
		}
	}
	for _, f := range old {
		if f.GuardsHost {
			changed = decrement(l.guardedHosts, f.Hosts.Value) || changed
		}
	}
	return changed
}

// countRouteGuards keeps guardedRoutes up to date, and returns the routes that have gained their first guard or lost their last one.
func (l *Linker) countRouteGuards(c Change) (changed []snapshot.Ref) {
	var none ir.Fragments
	old, now := cmp.Or(c.Old, &none).Attachments, cmp.Or(c.New, &none).Attachments
	isGuard := func(a ir.Attachment) bool {
		isOfSection := a.Target.Kind == "HTTPRoute" || a.Target.Kind == "GRPCRoute"
		return isOfSection && (a.Policy.Restricts() || a.Policy.Blocks())
	}
	for _, a := range filter(now, isGuard) {
		l.guardedRoutes[a.Target]++
		if l.guardedRoutes[a.Target] == 1 {
			changed = append(changed, a.Target)
		}
	}
	for _, a := range filter(old, isGuard) {
		if decrement(l.guardedRoutes, a.Target) {
			changed = append(changed, a.Target)
		}
	}
	return changed
}

// decrement reports whether it has removed the key.
func decrement[Key comparable](counts map[Key]int, key Key) bool {
	counts[key]--
	if counts[key] > 0 {
		return false
	}
	delete(counts, key)
	return true
}

// mergeAgain marks the sets that have the routes of the objects on the default listeners.
func (l *Linker) mergeAgain(objects []snapshot.Ref) {
	if l.topology.sharing == nil {
		return
	}
	for _, ref := range objects {
		for _, f := range cmp.Or(l.fragments[ref], &ir.Fragments{}).Routes {
			for _, s := range l.routes.bucketOf(f).sets {
				s.dirty = true
			}
		}
	}
}
