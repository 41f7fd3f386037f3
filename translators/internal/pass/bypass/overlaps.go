package bypass

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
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
	attach.Rule
	services []string
	// paths is the result of literalpath.Of, and start that of literalpath.Start. host is that of exactHost.
	paths       ir.Match
	start, host string
	// hasInherited is set if some of the guards come from another rule.
	hasInherited bool
	rewrites     bool
	moves        []literalpath.Move
}

func (r *rule) namespace() string { return cmp.Or(r.Origins...).Namespace }

// GuardOverlaps gives the guards of a rule to the other rules that would take its requests to the same Service.
func (s *Stage) GuardOverlaps(objects *snapshot.Snapshot, program *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	c := &s.overlaps
	if limit := program.Bootstrap.RegexLimit(); limit != c.limit || s.policies.Grants != c.grants {
		*c = overlapCache{limit: limit, grants: s.policies.Grants, rules: routecache.New[*rule]()}
	}
	c.conditions = map[pathsKey][]ir.ValueMatch{}
	p := &overlapPass{Stage: s, guards: s.policies.Rules(objects, program), destinations: s.policies.Destinations(program)}
	var diagnostics []snapshot.Diagnostic
	shared := map[routecache.List]overlapResult{}
	out := c.tables.Routes(program, func(t *ir.RouteTable[overlapResult]) {
		if t.Changed && slices.ContainsFunc(t.Routes, mayHaveGuards) && slices.ContainsFunc(t.Routes, mayInherit) {
			key := routecache.ListOf(t.Routes)
			if _, ok := shared[key]; !ok {
				table := &overlapTable{overlapPass: p, last: t.State.made}
				shared[key] = table.guard(t.Host)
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
	overlaps := r.Match.PathKind == ir.PathRegex || literalpath.HasRewrite(r) || slices.ContainsFunc(r.Match.Headers, isClientHeader)
	return overlaps && !r.IsChallenge() && r.Role != ir.RoleProbe
}

func isClientHeader(h ir.ValueMatch) bool { return !strings.HasPrefix(h.Name, ":") }

// overlapPass is one run of GuardOverlaps.
type overlapPass struct {
	*Stage
	guards       attach.Rules
	destinations *attach.Destinations
}

// overlapTable is the work on one list of routes.
type overlapTable struct {
	*overlapPass
	rules       []*rule
	made, last  map[inheritance]*heirRoute
	diagnostics []snapshot.Diagnostic
}

func (t *overlapTable) guard(host *ir.VirtualHost) overlapResult {
	t.made = map[inheritance]*heirRoute{}
	t.rules = make([]*rule, len(host.Routes))
	for i, r := range host.Routes {
		if t.overlaps.rules.Entries[r] == nil {
			t.overlaps.rules.Entries[r] = t.newRule(host, r)
		}
		t.rules[i] = t.overlaps.rules.Entries[r]
	}
	routes := host.Routes
	if slices.ContainsFunc(t.rules, func(r *rule) bool { return len(r.Guards) > 0 }) {
		t.guardHeaderRules()
		routes = t.withCopies()
	}
	if slices.Equal(routes, host.Routes) {
		routes = host.Routes // Later passes recognize a shared list by its address.
	}
	return overlapResult{rewrittenList{routes, t.diagnostics}, t.made}
}

func (p *overlapPass) newRule(host *ir.VirtualHost, route *ir.Route) *rule {
	source := ruleAt(route)
	to := p.destinations.Of(source)
	r := &rule{Rule: p.guards.Of(host, source), services: to.Services, host: exactHost(source)}
	r.Route = route // A withheld rule passes on its guards, and inherits none.
	r.paths = literalpath.Of(&source.Match)
	r.start = literalpath.Start(&r.paths)
	r.rewrites = literalpath.HasRewrite(to.Route)
	r.moves = literalpath.RewriteOf(to.Route).Moves()
	return r
}

// inheritable returns the guards of a rule that an overlapping one gets, which is none if its own guard keeps strangers out.
func (p *overlapPass) inheritable(heir, from *rule) (guards []attach.RuleGuard) {
	isOwn := func(g attach.RuleGuard) bool { return g.RejectsStrangers && !from.Has(g.ID) }
	if slices.ContainsFunc(heir.Guards, isOwn) || !shareService(from.services, heir.services) {
		return nil
	}
	for _, g := range from.Guards {
		if !heir.Has(g.ID) && !g.IsTranslated() && p.policies.MayAffect(g.ID.Origin.Namespace, heir.namespace()) {
			guards = append(guards, g)
		}
	}
	return guards
}

// inherit returns the heir with another match and further guards.
func (p *overlapPass) inherit(heir *rule, match ir.Match, guards []attach.RuleGuard) *heirRoute {
	made := &heirRoute{rule: new(*heir)}
	made.rule.Rule, made.diagnostics = p.guards.Inherit(heir.Rule, match, guards)
	made.rule.hasInherited = true
	return made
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
	precedesWildcard := r.Route.Rule > 0 && other.Route.Rule == 0 && other.host == "" && cmp.Or(other.Origins...).Kind == "Ingress"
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
