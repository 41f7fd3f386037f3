package attach

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A rule for /admin with the header x-beta takes requests of a guarded rule for /admin, and sends them to the same Service.
// The first is the "heir", and it inherits the guards of the second. This file handles the heirs that inherit for all their
// requests. overlapcopies.go handles regular expressions and rewrites, which inherit for some.

// overlapCache holds the results of GuardOverlaps for one size limit and one set of grants.
type overlapCache struct {
	limit  uint32
	grants *tenancy.Grants
	tables ir.Rewriter[overlapResult]
	rules  routecache.Cache[*rule]
	// conditions lasts for one run, in which many hosts can guard the same path.
	conditions map[pathsKey][]ir.ValueMatch
}

// overlapResult is the result for one list of routes. made lets the next result keep the pointers of unchanged routes.
type overlapResult struct {
	rewrittenList
	made map[inheritance]*heirRoute
}

// inheritance identifies a route that is made from two rules. A copy for some requests has their path.
type inheritance struct {
	heir, from *rule
	path       string
}

type heirRoute struct {
	// rule is nil if a regular expression would be too large.
	rule        *rule
	diagnostics []snapshot.Diagnostic
}

// rule is a route with the facts that this pass compares.
type rule struct {
	*ir.Route
	layers   []layer
	services []string
	// guards are those that the route does not have from its virtual host.
	guards []ruleGuard
	// paths is the result of literalPath, and start that of startOf. host is that of exactHost.
	paths       ir.Match
	start, host string
	// hasInherited is set if some of the guards come from another rule.
	hasInherited bool
	rewrites     bool
	moves        []prefixMove
}

// ruleGuard is a policy that protects a rule, or a feature of the rule itself, such as an ExternalAuth filter.
type ruleGuard struct {
	guardID
	layer   *layer
	feature *ir.Feature
	// ofWholeRule is false for a policy that only restricts paths.
	ofWholeRule bool
}

type guardID struct {
	origin ir.Origin
	at     string
}

func (r *rule) has(id guardID) bool {
	return slices.ContainsFunc(r.guards, func(g ruleGuard) bool { return g.guardID == id })
}

func (r *rule) namespace() string { return cmp.Or(r.Origins...).Namespace }

// GuardOverlaps gives the guards of a rule to the other rules that would take its requests to the same Service.
func (s *Stage) GuardOverlaps(objects *snapshot.Snapshot, program *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	c := &s.overlaps
	if limit := program.Bootstrap.RegexLimit(); limit != c.limit || s.Grants != c.grants {
		*c = overlapCache{limit: limit, grants: s.Grants, rules: routecache.New[*rule]()}
	}
	c.conditions = map[pathsKey][]ir.ValueMatch{}
	p := s.newPass(objects, program, nil)
	services := &serviceFinder{stage: s, program: program}
	var diagnostics []snapshot.Diagnostic
	shared := map[listKey]overlapResult{}
	out := c.tables.Routes(program, func(t *ir.RouteTable[overlapResult]) {
		if t.Changed && slices.ContainsFunc(t.Routes, mayHaveGuards) && slices.ContainsFunc(t.Routes, mayInherit) {
			key := listKey{first: &t.Routes[0], length: len(t.Routes)}
			if _, ok := shared[key]; !ok {
				table := &overlapTable{pass: p, last: t.State.made}
				shared[key] = table.guard(t.Host, services)
			}
			t.State, t.Routes = shared[key], shared[key].routes
		} else if t.Changed {
			t.State = overlapResult{}
		}
		diagnostics = append(diagnostics, t.State.diagnostics...)
	})
	c.rules.Sweep(program.RouteConfigs)
	return out, snapshot.SortDiagnostics(diagnostics)
}

func mayHaveGuards(r *ir.Route) bool {
	r = cmp.Or(r.Withheld, r)
	return len(r.Policies) > 0 || len(r.Features) > 0 || r.Blocking() == ir.FailedClosed
}

func mayInherit(r *ir.Route) bool {
	if r.Forward == nil || r.Own || len(r.Origins) == 0 {
		return false
	}
	overlaps := r.Match.PathKind == ir.PathRegex || hasRewrite(r) || slices.ContainsFunc(r.Match.Headers, isClientHeader)
	return overlaps && !r.IsChallenge() && r.Role != ir.RoleProbe
}

func isClientHeader(h ir.ValueMatch) bool { return !strings.HasPrefix(h.Name, ":") }

// overlapTable is the work on one list of routes.
type overlapTable struct {
	*pass
	rules       []*rule
	made, last  map[inheritance]*heirRoute
	diagnostics []snapshot.Diagnostic
}

func (t *overlapTable) guard(host *ir.VirtualHost, services *serviceFinder) overlapResult {
	inherited := t.inheritedLayers(host)
	t.made = map[inheritance]*heirRoute{}
	t.rules = make([]*rule, len(host.Routes))
	for i, r := range host.Routes {
		if t.overlaps.rules.Entries[r] == nil {
			source := ruleAt(r)
			t.overlaps.rules.Entries[r] = t.newRule(source, t.layers(source, inherited), services.destinationOf(source))
			t.overlaps.rules.Entries[r].Route = r // A withheld rule passes on its guards, and inherits none.
		}
		t.rules[i] = t.overlaps.rules.Entries[r]
	}
	routes := host.Routes
	if slices.ContainsFunc(t.rules, func(r *rule) bool { return len(r.guards) > 0 }) {
		t.guardHeaderRules()
		routes = t.withCopies()
	}
	if slices.Equal(routes, host.Routes) {
		routes = host.Routes // Later passes recognize a shared list by its address.
	}
	return overlapResult{rewrittenList{routes, t.diagnostics}, t.made}
}

func (p *pass) newRule(route *ir.Route, layers []layer, to destination) *rule {
	r := &rule{Route: route, layers: layers, services: to.services, host: exactHost(route)}
	r.paths = literalPath(&route.Match)
	r.start = startOf(&r.paths)
	for i, l := range layers {
		isOfHost := l.level <= levelListener && l.level != levelNamespace
		g := ruleGuard{guardID: guardID{origin: l.Origin.Ref}, layer: &layers[i], ofWholeRule: guardsWholeRule(l.RoutePolicy)}
		if !isOfHost && !r.has(g.guardID) && (g.ofWholeRule || len(restrictedBy(l.RoutePolicy)) > 0) {
			r.guards = append(r.guards, g)
		}
	}
	for _, f := range route.Features {
		isOfLayer := func(l layer) bool { return slices.Contains(f.Origins, l.Origin.Ref) }
		if f.ControlsAccess() && !slices.ContainsFunc(layers, isOfLayer) {
			r.guards = append(r.guards, ruleGuard{guardID: guardID{cmp.Or(f.Origins...), f.At}, feature: f, ofWholeRule: true})
		}
	}
	if p.lostAuthFilter(route) {
		r.guards = append(r.guards, ruleGuard{guardID: guardID{route.Origins[0], "filters"}, ofWholeRule: true})
	}
	r.rewrites = hasRewrite(to.route)
	r.moves = rewriteOf(to.route).moves()
	return r
}

// lostAuthFilter reports whether the route is a closed rule with an ExternalAuth filter. Its heirs close too.
func (p *pass) lostAuthFilter(r *ir.Route) bool {
	if r.Rule == 0 || len(r.Origins) == 0 || len(r.Features) > 0 || r.Blocking() != ir.FailedClosed {
		return false
	}
	return len(ruleOf(outlinesOf(p.get(r.Origins[0])), r).auth) > 0
}

// guardsWholeRule reports whether the policy has an access guard, or is closed and may have meant one.
func guardsWholeRule(p *ir.RoutePolicy) bool {
	return (p.Closed && len(p.Guards) == 0) || slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool {
		return !isRateLimit(g) && g.Feature.Traits().Guard != ir.GuardPaths
	})
}

func restrictedBy(p *ir.RoutePolicy) (prefixes []string) {
	for _, g := range p.Guards {
		prefixes = append(prefixes, g.Feature.Traits().Paths...)
	}
	return prefixes
}

// inheritable returns the guards of a rule that an overlapping one gets, which is none if that has its own access guard.
func (p *pass) inheritable(heir, from *rule) (guards []ruleGuard) {
	isOwn := func(g ruleGuard) bool { return g.ofWholeRule && !from.has(g.guardID) }
	if slices.ContainsFunc(heir.guards, isOwn) || !shareService(from.services, heir.services) {
		return nil
	}
	for _, g := range from.guards {
		if !heir.has(g.guardID) && !g.isTranslated() && p.mayAffect(g.origin.Namespace, heir.namespace()) {
			guards = append(guards, g)
		}
	}
	return guards
}

// isTranslated reports whether the guard comes from another gateway's policy or from an Ingress annotation.
func (g ruleGuard) isTranslated() bool {
	source := g.origin
	if g.layer != nil {
		if isForeign(g.layer.RoutePolicy) {
			return true
		}
		source = g.layer.Origin.Root().Ref
	}
	return source.Kind == "Ingress" || api.IsForeignPolicy(source.GroupKind())
}

// mayAffect reports whether an object in one namespace may change the guards of a rule in another.
func (s *Stage) mayAffect(from, to string) bool {
	if from == to || s.isPlatform(from) {
		return true
	}
	return s.Grants != nil && s.Grants.Owner(from).Tenant != nil && s.Grants.Owner(from).Tenant == s.Grants.Owner(to).Tenant
}

// inherit returns the heir with another match and further guards.
func (p *pass) inherit(heir *rule, match ir.Match, guards []ruleGuard) *heirRoute {
	route, layers := *heir.Route, slices.Clip(heir.layers)
	route.Match = match
	hasOwnLimit := slices.ContainsFunc(layers, func(l layer) bool { return l.level >= levelRoute && slices.ContainsFunc(l.Guards, isRateLimit) })
	for _, g := range guards {
		switch {
		case g.layer != nil:
			// Like another member of a canary group, the policy supplies only guards, and the heir can skip optional ones.
			l := layer{new(*g.layer.RoutePolicy), levelSplit, g.layer.target, g.layer.section}
			l.Guards = slices.DeleteFunc(slices.Clone(l.Guards), func(g ir.PolicyGuard) bool { return hasOwnLimit && isRateLimit(g) })
			layers = append(layers, l)
		case g.feature != nil:
			route.Features = append(slices.Clip(route.Features), g.feature)
		default:
			route = *route.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidRoute)
		}
	}
	a := p.withGuards(&route, layers)
	p.restrictRewrittenPaths(a.route)
	r := *heir
	r.Route = a.route
	r.layers = layers
	r.guards = slices.Concat(heir.guards, guards)
	r.hasInherited = true
	return &heirRoute{&r, a.diagnostics}
}

// remember returns the last result for the key, or else makes one.
func (t *overlapTable) remember(key inheritance, create func() *heirRoute) *rule {
	made := cmp.Or(t.made[key], t.last[key])
	if made == nil {
		made = create()
	}
	t.made[key] = made
	t.diagnostics = append(t.diagnostics, made.diagnostics...)
	return made.rule
}

// credentialName matches the headers whose rules deliberately skip a login, because the backend checks the credential.
var credentialName = regexp.MustCompile(`^authorization$|key|token|signature`)

// guardHeaderRules goes from the widest rule to the narrowest, so that a header rule passes on what it has inherited.
func (t *overlapTable) guardHeaderRules() {
	type pathKey struct{ host, path string }
	// later has the rules of each path, the widest first, by one of their header conditions.
	later := map[pathKey]map[ir.ValueMatch][]int{}
	for i, r := range slices.Backward(t.rules) {
		path := strings.TrimRight(r.paths.Path, "/")
		headers := slices.DeleteFunc(slices.Clone(r.Match.Headers), func(h ir.ValueMatch) bool { return !isClientHeader(h) })
		if len(headers) > 0 && mayInherit(r.Route) {
			var candidates []int
			for _, host := range slices.Compact([]string{r.host, ""}) {
				for _, h := range append(headers, ir.ValueMatch{}) {
					candidates = append(candidates, later[pathKey{host, path}][h]...)
				}
			}
			slices.Sort(candidates)
			t.rules[i] = t.guardHeaderRule(r, candidates)
		}
		key := pathKey{r.host, path}
		if later[key] == nil {
			later[key] = map[ir.ValueMatch][]int{}
		}
		later[key][cmp.Or(headers...)] = append(later[key][cmp.Or(headers...)], i)
	}
}

// guardHeaderRule returns r with the guards of the first candidate that would take its requests to the same Service.
func (t *overlapTable) guardHeaderRule(r *rule, candidates []int) *rule {
	// The linker has added the content type to a GRPCRoute's rule without a method match.
	takesAllCalls := r.Origins[0].Kind == "GRPCRoute" && matchesAllPaths(&r.Match)
	for _, i := range candidates {
		from := t.rules[i]
		takesCallsOf := takesAllCalls && cmp.Or(from.Origins...).Kind == "HTTPRoute"
		if !shareService(from.services, r.services) || !(takesCallsOf || r.onlyAddsHeadersTo(from)) {
			continue
		}
		guards := t.inheritable(r, from)
		if len(guards) > 0 && (takesCallsOf || !r.addsCredentialTo(from)) {
			return t.remember(inheritance{heir: r, from: from}, func() *heirRoute { return t.inherit(r, r.Match, guards) })
		}
		if !takesCallsOf { // A call can also have the method of a later rule.
			break
		}
	}
	return r
}

func (r *rule) onlyAddsHeadersTo(other *rule) bool {
	added := r.addedTo(other)
	sameQuery := len(r.Match.Query) == len(other.Match.Query) && len(without(r.Match.Query, other.Match.Query)) == 0
	addsMethod := slices.ContainsFunc(added, func(h ir.ValueMatch) bool { return !isClientHeader(h) && h.Name != ir.HostHeader })
	// A Mapping and an Ingress have different conditions for one name.
	sameHost := r.host != "" && r.host == other.host
	// The host of an HTTPRoute is that of its virtual host, where a wildcard Ingress also has conditions.
	precedesWildcard := r.Rule > 0 && other.Rule == 0 && other.host == "" && cmp.Or(other.Origins...).Kind == "Ingress"
	isMet := func(h ir.ValueMatch) bool { return h.Name == ir.HostHeader && (sameHost || precedesWildcard) }
	lacksCondition := len(slices.DeleteFunc(other.addedTo(r), isMet)) > 0
	return other.paths.Covers(&r.paths) && sameQuery && !addsMethod && !lacksCondition && slices.ContainsFunc(added, isClientHeader)
}

func (r *rule) addsCredentialTo(other *rule) bool {
	return slices.ContainsFunc(r.addedTo(other), func(h ir.ValueMatch) bool { return !h.Invert && credentialName.MatchString(h.Name) })
}

func (r *rule) addedTo(other *rule) []ir.ValueMatch {
	return without(r.Match.Headers, other.Match.Headers)
}

func without(conditions, removed []ir.ValueMatch) []ir.ValueMatch {
	return slices.DeleteFunc(slices.Clone(conditions), func(c ir.ValueMatch) bool { return slices.Contains(removed, c) })
}
