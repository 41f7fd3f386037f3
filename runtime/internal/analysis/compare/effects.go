package compare

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Effects summarize the consequences of changing one object, for the author of the change.
type Effects struct {
	// Added, Changed and Removed count Envoy's routes. Each match counts once per virtual host.
	Added, Changed, Removed int
	// WrittenAdded, WrittenChanged and WrittenRemoved count Mappings, paths of Ingresses, and rules of HTTPRoutes and GRPCRoutes.
	WrittenAdded, WrittenChanged, WrittenRemoved int

	Drains []Drain
	// Sentences describe the drains and the conflicts with other objects over hosts and requests, most severe first.
	// They omit the removed routes, because only access.Removed knows which requests those lose.
	Sentences []string

	// recompiled has the routes of other objects that differ only in their copies and generated conditions, such as excluded hosts.
	// They can keep all their requests, so WrittenChanged omits them.
	recompiled map[access.RouteID]bool
}

// CountRemoval counts a route as changed if it is among the recompiled ones, and loses requests.
func (e *Effects) CountRemoval(r access.Removal) {
	for _, id := range r.Routes {
		if e.recompiled[id] {
			delete(e.recompiled, id)
			e.WrittenChanged++
		}
	}
}

// Of returns the effects of a change to the object about, given the programs before (a) and after (b) the change. Nodes that
// both programs share are skipped by comparing pointers.
func Of(a, b *ir.Program, about snapshot.Ref) *Effects {
	e := &effectCollector{about: about, groups: map[string]*group{}, compared: map[[2]*ir.VirtualHost]bool{}}
	e.edited = map[access.RouteID]bool{}
	e.out.recompiled = map[access.RouteID]bool{}
	e.program = b
	e.out.Drains = exported(plan.Drains(a, b))
	e.compareChains(a, b)
	for _, rc := range b.RouteConfigs {
		e.compareRouteConfigs(ir.Find(a.RouteConfigs, rc.Name), rc)
	}
	for _, rc := range a.RouteConfigs {
		if ir.Find(b.RouteConfigs, rc.Name) == nil {
			e.compareRouteConfigs(rc, nil)
		}
	}
	e.countWritten()
	for _, d := range e.out.Drains {
		if d.Chain == "" {
			e.record(drainsAll, d.Listener, d.Reason)
		} else {
			e.record(drainsChain, d.Listener+", chain "+d.Chain, d.Reason)
		}
	}
	for _, kind := range kindsBySeverity {
		if g := e.groups[kind.verb]; g != nil {
			e.out.Sentences = append(e.out.Sentences, g.sentence(kind))
		}
	}
	return &e.out
}

// effectCollector is the state of one call to Of.
type effectCollector struct {
	routes ir.RouteComparer
	about  snapshot.Ref
	out    Effects
	groups map[string]*group
	// compared holds the pairs of virtual hosts that were already compared, because several domains can share one.
	compared map[[2]*ir.VirtualHost]bool
	// edited holds the routes of which a copy differs. The value is false if another object's route only gains or loses copies.
	edited map[access.RouteID]bool
	// program is the new one, and config its route configuration that is being compared.
	program *ir.Program
	config  *ir.RouteConfig
	// allHosts returns the virtual hosts of config by domain.
	allHosts func() map[string]*ir.VirtualHost
	// searches counts the searches for an example.
	searches int
}

func (e *effectCollector) record(kind effectKind, subject string, others ...string) {
	g := e.groups[kind.verb]
	if g == nil {
		g = &group{}
		e.groups[kind.verb] = g
	}
	g.subjects.add(subject)
	for _, other := range others {
		g.others.add(other)
	}
}

// otherObjects returns the names of the origins, except for the changed object.
func (e *effectCollector) otherObjects(origins []ir.Origin) []string {
	var out []string
	for _, o := range origins {
		name := o.String()
		if ir.IsDefaultHost(o) { // No such object exists.
			name = "the default host"
		}
		if o != e.about && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// compareChains records the TLS server names that the object takes over or loses.
func (e *effectCollector) compareChains(a, b *ir.Program) {
	for _, l := range b.Listeners {
		before := ir.Find(a.Listeners, l.Name)
		if before == nil || before == l {
			continue
		}
		old, now := byServerName(before), byServerName(l)
		for _, name := range slices.Sorted(maps.Keys(now)) {
			if is, had := now[name], hostname.Lookup(old, name); had != nil && is != had {
				e.compareHostOwners(name, had.Origins, is.Origins)
			}
		}
	}
}

func byServerName(l *ir.Listener) map[string]*ir.FilterChain {
	all := map[string]*ir.FilterChain{}
	for _, c := range l.Chains {
		if c.TLS == nil {
			continue
		}
		for _, name := range c.Match.ServerNames {
			all[name] = c
		}
		if len(c.Match.ServerNames) == 0 {
			all["*"] = c
		}
	}
	return all
}

// compareHostOwners records whether the object takes a host name over from other objects, or loses it to them.
func (e *effectCollector) compareHostOwners(name string, before, after []ir.Origin) {
	ownedBefore, ownedAfter := slices.Contains(before, e.about), slices.Contains(after, e.about)
	switch {
	case !ownedBefore && ownedAfter:
		if losers := e.otherObjects(slices.DeleteFunc(slices.Clone(before), func(o ir.Origin) bool { return slices.Contains(after, o) || ir.IsDefaultHost(o) })); len(losers) > 0 {
			e.record(takesHost, name, losers...)
		}
	case ownedBefore && !ownedAfter:
		if winners := e.otherObjects(slices.DeleteFunc(slices.Clone(after), func(o ir.Origin) bool { return slices.Contains(before, o) })); len(winners) > 0 {
			e.record(losesHost, name, winners...)
		}
	}
}

// compareRouteConfigs compares two route configurations by domain. One of them may be nil.
func (e *effectCollector) compareRouteConfigs(a, b *ir.RouteConfig) {
	if a == b {
		return
	}
	a, b = cmp.Or(a, &ir.RouteConfig{}), cmp.Or(b, &ir.RouteConfig{})
	e.config = b
	e.allHosts = sync.OnceValue(func() map[string]*ir.VirtualHost { return byDomain(b, nil) })
	changed := map[string]bool{}
	for before, after := range ir.Changes(a.VirtualHosts, b.VirtualHosts) {
		for _, v := range []*ir.VirtualHost{before, after} {
			for _, domain := range cmp.Or(v, &ir.VirtualHost{}).Domains {
				changed[domain] = true
			}
		}
	}
	old, now := byDomain(a, changed), byDomain(b, changed)
	for _, domain := range slices.Sorted(maps.Keys(changed)) {
		before, after := hostname.Lookup(old, domain), hostname.Lookup(now, domain)
		if before == after {
			continue
		}
		if before != nil && after != nil {
			e.compareHostOwners(domain, before.Origins, after.Origins)
		}
		if pair := [2]*ir.VirtualHost{before, after}; !e.compared[pair] {
			e.compared[pair] = true
			e.compareVirtualHosts(domain, before, after)
		}
	}
}

// byDomain returns the virtual hosts that may serve the wanted domains. nil selects all domains.
func byDomain(rc *ir.RouteConfig, wanted map[string]bool) map[string]*ir.VirtualHost {
	all := map[string]*ir.VirtualHost{}
	if rc == nil {
		return all
	}
	for _, v := range rc.VirtualHosts {
		for _, d := range v.Domains {
			if wanted == nil || wanted[d] || hostname.IsWildcard(d) {
				all[d] = v
			}
		}
	}
	return all
}

// maxPrecedenceChecks bounds the routes per virtual host that are compared with all of its other routes.
const maxPrecedenceChecks = 50

// compareVirtualHosts compares the old and new virtual host of one domain. One of them may be nil.
func (e *effectCollector) compareVirtualHosts(domain string, a, b *ir.VirtualHost) {
	pairs := plan.PairRoutes(replacedRoutes(a, b, domain))
	// A further route of an object for the same match, such as the share of a missing backend, only changes that match.
	isKept := map[objectMatch]bool{}
	for _, p := range pairs {
		if p.Old != nil && p.Now != nil && ownerOf(p.Old) == ownerOf(p.Now) {
			isKept[objectMatch{ownerOf(p.Now), p.Match}] = true
		}
	}
	isAdded := map[*ir.Route]bool{}
	slices.SortStableFunc(pairs, func(x, y plan.RoutePair) int { return cmp.Compare(x.Match, y.Match) })
	for _, p := range pairs {
		isAdded[p.Now] = true
		isPaired := p.Old != nil && p.Now != nil
		if isPaired && e.routes.Equal(p.Old, p.Now) {
			continue
		}
		isChanged := isPaired && !e.actAlike(p.Old, p.Now)
		e.noteEdited(p.Old, isChanged)
		e.noteEdited(p.Now, isChanged)
		switch {
		case isPaired:
			e.out.Changed++
			if isChanged {
				e.compareRoute(domain, a, b, p.Old, p.Now)
			}
		case isKept[objectMatch{ownerOf(cmp.Or(p.Now, p.Old)), p.Match}]:
			e.out.Changed++
		case p.Old == nil:
			e.out.Added++
		default:
			e.out.Removed++
		}
	}
	compared, rivals := 0, map[string]*ir.VirtualHost{}
	for _, r := range routesOf(b) {
		if compared == maxPrecedenceChecks {
			break
		}
		if isAdded[r] && slices.Contains(r.Origins, e.about) {
			compared++
			host := exactHost(r)
			if rivals[host] == nil {
				rivals[host] = withoutOtherHosts(b, host)
			}
			e.checkPrecedence(domain, rivals[host], slices.Index(rivals[host].Routes, r))
		}
	}
}

type objectMatch struct {
	object snapshot.Ref
	match  string
}

func ownerOf(r *ir.Route) snapshot.Ref { return cmp.Or(r.Origins...) }

// replacedRoutes returns the routes of two virtual hosts for a domain, without those that the compiler has reused.
func replacedRoutes(a, b *ir.VirtualHost, domain string) (old, now []*ir.Route) {
	// A wildcard's virtual host has routes for other hosts too.
	hasOtherDomains := a != nil && b != nil && !slices.Equal(a.Domains, b.Domains)
	names := movedNames(a, b, domain)
	for change := range ir.DiffRoutes(routesOf(a), routesOf(b)) {
		if change.Route.Role == ir.RoleSpelling { // It comes and goes with a guard, and is no rule that starts or ends.
			continue
		}
		side, other := &old, b
		if change.Added {
			side, other = &now, a
		}
		if hasOtherDomains && forOtherHost(change.Route, other, domain) {
			continue
		}
		if r := onNames(change.Route, names); r != nil {
			*side = append(*side, r)
		}
	}
	return old, now
}

// noteEdited accepts nil. isChanged means that the route does something else with the same requests.
func (e *effectCollector) noteEdited(r *ir.Route, isChanged bool) {
	if r == nil {
		return
	}
	if id, isWritten := access.IDOf(r); isWritten {
		e.edited[id] = e.edited[id] || isChanged || slices.Contains(r.Origins, e.about)
	}
}

// countWritten counts each edited route once. It is changed if the compared virtual hosts have it on both sides.
func (e *effectCollector) countWritten() {
	var exists [2]map[access.RouteID]bool
	for side := range exists {
		exists[side] = map[access.RouteID]bool{}
		isSearched := map[*ir.VirtualHost]bool{} // A wildcard's virtual host can be in many pairs.
		for pair := range e.compared {
			if isSearched[pair[side]] {
				continue
			}
			isSearched[pair[side]] = true
			for _, r := range routesOf(pair[side]) {
				id, isWritten := access.IDOf(r)
				if _, isEdited := e.edited[id]; isWritten && isEdited {
					exists[side][id] = true
				}
			}
		}
	}
	for id, isChanged := range e.edited {
		if !isChanged && exists[0][id] && exists[1][id] {
			e.out.recompiled[id] = true
		}
	}
	e.out.WrittenAdded = len(e.edited) - len(exists[0])
	e.out.WrittenRemoved = len(e.edited) - len(exists[1])
	e.out.WrittenChanged = len(e.edited) - e.out.WrittenAdded - e.out.WrittenRemoved - len(e.out.recompiled)
}

// exactHost returns the only host name that a route matches, or "".
func exactHost(r *ir.Route) string {
	for _, h := range r.Match.RequiredHosts() {
		if h.Exact() && !h.Regex {
			return h.Name
		}
	}
	return ""
}

// withoutOtherHosts returns a virtual host without the routes that cannot compete with a route of the given exactHost.
func withoutOtherHosts(v *ir.VirtualHost, host string) *ir.VirtualHost {
	if host == "" {
		return v
	}
	out := &ir.VirtualHost{Domains: v.Domains}
	for _, r := range v.Routes {
		if other := exactHost(r); other == "" || other == host {
			out.Routes = append(out.Routes, r)
		}
	}
	return out
}

// forOtherHost reports whether v serves the domain, and the route's conditions on the host exclude all of v's domains.
func forOtherHost(r *ir.Route, v *ir.VirtualHost, domain string) bool {
	if !slices.Contains(v.Domains, domain) {
		return false
	}
	for _, h := range r.Match.RequiredHosts() {
		if !slices.ContainsFunc(v.Domains, func(d string) bool { return h.MayMatch(hostname.WithoutPort(d)) }) {
			return true
		}
	}
	return false
}

// compareRoute records how the change of one match's route affects the other objects that defined it.
func (e *effectCollector) compareRoute(domain string, oldHost, host *ir.VirtualHost, before, after *ir.Route) {
	others := e.otherObjects(before.Origins)
	if len(others) == 0 || before.Own {
		return
	}
	subject := requests{domain: domain, route: after}
	subject.earlierRoutes = func() []*ir.Route { return slices.Concat(routesBefore(before, oldHost), routesBefore(after, host)) }
	if losers := slices.DeleteFunc(slices.Clone(others), func(o string) bool { return slices.Contains(e.otherObjects(after.Origins), o) }); len(losers) > 0 {
		e.recordRequests(takes, subject, losers)
		return
	}
	oldSummary, newSummary := summarize(before), summarize(after)
	if oldSummary != newSummary {
		subject.detail = ": " + newSummary + " instead of " + oldSummary + ","
	}
	switch {
	case slices.Contains(after.Origins, e.about) || slices.Contains(before.Origins, e.about):
		e.recordRequests(shares, subject, others)
	case oldSummary == newSummary: // After a new rate limit, "changes path /docs" would read as an edit of the path.
		e.recordRequests(configures, subject, others)
	default:
		e.recordRequests(changes, subject, others)
	}
}

// checkPrecedence records the earlier routes that take all or a share of the requests of route i, and the later routes whose
// requests it takes.
func (e *effectCollector) checkPrecedence(domain string, v *ir.VirtualHost, i int) {
	all, r := v.Routes, v.Routes[i]
	// Every pair with r is compared, so the search needs no routes to index.
	search := ir.NewShadowSearch(&ir.VirtualHost{Domains: v.Domains}, true, nil)
	subject := requests{domain: domain, route: r}
	for _, before := range all[:i] {
		if slices.Contains(before.Origins, e.about) {
			continue
		}
		whole, part := search.Covers(before, r), before.Match.Fraction != nil && plan.MatchKey(before) == plan.MatchKey(r)
		competes := whole || part
		if !competes {
			continue
		}
		others := e.otherObjects(before.Origins)
		switch {
		case len(others) == 0:
		case whole:
			e.recordRequests(loses, subject, others)
			return
		default:
			e.recordRequests(shares, subject, others)
		}
	}
	for _, after := range all[i+1:] {
		if after.Own || slices.Contains(after.Origins, e.about) {
			continue
		}
		whole, part := search.Covers(r, after), r.Match.Fraction != nil && plan.MatchKey(after) == plan.MatchKey(r)
		competes := whole || part
		if !competes {
			continue
		}
		others := e.otherObjects(after.Origins)
		switch {
		case len(others) == 0:
		case whole:
			e.recordRequests(shadows, requests{domain: domain, route: after}, others)
		default:
			e.recordRequests(shares, requests{domain: domain, route: r, detail: ": " + summarize(r)}, others)
		}
	}
}

func routesOf(v *ir.VirtualHost) []*ir.Route {
	if v == nil {
		return nil
	}
	return v.Routes
}

// matchText is plan.MatchKey for a sentence.
func matchText(r *ir.Route) string {
	m := r.Match
	m.Fraction = nil
	return matchtext.ForReading(m)
}
