package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file pairs the routes of two virtual hosts, and decides which pairs could widen access.

// candidate is a pair of rules that widens access if some request reaches both.
type candidate struct {
	Widening
	base, next int // positions in the tables of a tablePair
	// prefix limits the candidate to a path that was restricted, unless it is "".
	prefix string
	// isRespelled means that the requests are other spellings of the baseline rule's path, which the baseline rejects.
	isRespelled bool
}

// tablePair is the comparison of two route tables, before hosts are considered.
type tablePair struct {
	base, next *ruleTable
	candidates []*candidate
}

// tableKey has the inputs of compareTables.
type tableKey struct {
	baseChain, nextChain *ir.FilterChain
	base, next           *ir.VirtualHost
	weakenings           int // changes with the content of a CA Secret, while the chains do not
	newCredentials       string
	otherAddress         bool
	detailed             bool
	patches              string
}

// tables is compareTables with a cache.
func (c *Comparer) tables(conn *connection, was, now *ir.VirtualHost) *tablePair {
	if conn.isUnchanged(was, now) {
		return &tablePair{}
	}
	k := tableKey{
		baseChain: conn.base.chain, nextChain: conn.next.chain, base: was, next: now,
		weakenings:     len(conn.weakenings),
		newCredentials: strings.Join(conn.newCredentials, " "),
		otherAddress:   conn.comparison().ClientAddressDiffers(),
		detailed:       c.detailed,
		patches:        c.patches.keyOn(conn),
	}
	if t := c.cache[k]; t != nil {
		return t
	}
	t := c.previous[k]
	if t == nil {
		c.Tables++
		t = c.compareChangedHosts(conn, was, now)
	}
	if t == nil {
		t = c.compareTables(conn, was, now)
	}
	if !c.solver.stopped { // Otherwise the result is partial.
		c.cache[k] = t
	}
	return t
}

// hostRules identifies the rules of a virtual host.
type hostRules struct {
	host         *ir.VirtualHost
	strippedPort string
}

// rulesOf returns the rules of a virtual host, which may be nil. A wildcard virtual host takes part in many pairs.
func (c *Comparer) rulesOf(v *ir.VirtualHost, on side) *ruleTable {
	k := hostRules{v, on.strippedPort()}
	if c.rules[k] == nil {
		c.rules[k] = newRuleTable(rules(v, k.strippedPort, c.detailed))
	}
	return c.rules[k]
}

// compareTables compares the rules of each virtual host that may match the domains of the other.
func (c *Comparer) compareTables(conn *connection, was, now *ir.VirtualHost) *tablePair {
	// An unchanged virtual host has lost no route. It can still widen, through the guards of its filter chain.
	nothingRemoved := c.removal != nil && was == now
	if nothingRemoved || !slices.ContainsFunc(now.Routes, conn.compares) {
		return &tablePair{}
	}
	base, next := c.rulesOf(was, conn.base), c.rulesOf(now, conn.next)
	if c.removal != nil {
		return conn.compareRules(&c.solver, base.rules, next, next.all)
	}
	reachable := base.rules
	if !c.detailed { // Diff also looks at the baseline's other routes
		reachable = nil
		for _, i := range base.forDomains(now) {
			reachable = append(reachable, base.rules[i])
		}
	}
	return conn.compareRules(&c.solver, reachable, next, next.forDomains(was))
}

// compareRules pairs each rule of now at the positions with the rules of was that its requests could reach.
//
// Twins keep the number of pairs linear for tables that mostly agree. If both tables have /admin before /, then:
//   - the next /admin is not paired with the baseline's /, because the baseline's /admin takes its requests first;
//   - the next / is not paired with the baseline's /admin, because the next /admin takes those requests first.
func (c *connection) compareRules(s *solver, was []*rule, now *ruleTable, positions []int) *tablePair {
	// noRoute stands for Envoy's 404, so that every request has a baseline rule.
	noRoute := &rule{total: true, conditions: conditions(&ir.Match{PathKind: ir.PathPrefix, Path: "/"}, "")}
	if len(was) > 0 {
		noRoute.rejections = was[len(was)-1].rejections
	}
	base := slices.Concat(c.lostNormalization(), was, []*rule{noRoute})
	t := &tablePair{base: newRuleTable(base), next: now}
	twins := make(map[string]int, len(base))
	for i, r := range slices.Backward(base) {
		twins[r.key] = i
	}
	open := newOpenRules(t.base)
	moves := pathMoves{connection: c, solver: s, tables: t}
	for _, n := range positions {
		if s.isStopped() {
			return &tablePair{}
		}
		r := now.rules[n]
		if open.passed[r.key] {
			continue // An earlier rule with the same match takes all its requests.
		}
		last, hasTwin := twins[r.key]
		if !hasTwin {
			last = len(base) - 1
		}
		twin := base[last] // or noRoute
		for _, route := range r.routes {
			if !c.needsPairing(route, twin) {
				continue
			}
			isNew := !twin.hasRouteOf(route)
			moved := isNew && moves.includes(r, route)
			for _, b := range open.overlapping(r, last) {
				if !base[b].isBaselineFor(r) {
					continue
				}
				if w, ok := c.comparePair(t.base, base[b], route); ok {
					w.NewRoute, w.PathMoved = isNew, moved
					t.candidates = append(t.candidates, &candidate{Widening: w, base: b, next: n})
				}
				for _, w := range c.compareRestrictions(base[b], route) {
					t.candidates = append(t.candidates, &candidate{Widening: w, base: b, next: n, prefix: w.Weakenings[0].Prefix})
				}
			}
			if isNew {
				t.candidates = append(t.candidates, c.respelled(t, n, route)...)
			}
		}
		open.passed[r.key] = r.total
	}
	if len(t.candidates) == 0 {
		return &tablePair{} // The cache need not keep the tables.
	}
	return t
}

// isBaselineFor reports whether a baseline rule determines the access of the requests that it shares with next. A rule for 10% of
// GET /admin protects nothing, because a client can repeat the request until a later rule takes it. Only its twin is compared with it.
func (r *rule) isBaselineFor(next *rule) bool {
	return r.total || r.normalization != nil || r.key == next.key
}

// needsPairing reports whether a route of the next program is paired with baseline rules at all.
func (c *connection) needsPairing(route *ir.Route, twin *rule) bool {
	// Behind a closed guard, such as an unreadable AuthService, the route gets no request.
	if !c.compares(route) || ir.GuardsOf(c.next.chain, route).Closed() {
		return false
	}
	if c.removal != nil {
		return !route.IsBuiltIn() && !c.removal.isKept(route, twin) && c.removal.examines(route.Origins, route.Name+route.Match.Path)
	}
	return true
}

// compares reports whether a route of the next program is of interest.
func (c *connection) compares(r *ir.Route) bool {
	if c.removal != nil {
		return c.removal.follows(r)
	}
	return servesContent(r) || c.comparesRedirect(r) || c.next.mayServeByPatch(r)
}

// comparePair reports whether a route and a rule of the baseline table make a candidate.
func (c *connection) comparePair(base *ruleTable, was *rule, now *ir.Route) (Widening, bool) {
	switch {
	case c.removal != nil:
		return c.replacement(was, now)
	case now.Forward == nil:
		w, differs := c.comparePatchedResponse(was, now)
		switch {
		case !differs && c.comparesRedirect(now):
			return c.compareRedirect(base, was, now)
		case differs || !servesContent(now):
			return w, differs
		}
		return c.compareResponse(base, was, now)
	}
	return c.compareRoute(was, now)
}

// compareRoute compares a forwarding route with a baseline rule, and reports whether their common requests would widen.
func (c *connection) compareRoute(was *rule, now *ir.Route) (Widening, bool) {
	// The requests are exposed unless a branch of the baseline forwards them.
	w := Widening{Kind: Exposed, Route: now, Origins: now.Origins}
	if was.normalization != nil {
		w.Kind, w.Weakenings = Weakened, []strength.Weakening{*was.normalization}
	}
	for _, branch := range was.routes {
		if branch.Forward == nil {
			w.Baseline = cmp.Or(w.Baseline, branch)
			continue
		}
		weakenings := c.routeWeakenings(branch, now)
		if len(weakenings) == 0 && c.keepsDestination(branch, now) {
			// A split is as open as its most open branch, because a client can repeat a request until it gets that branch.
			return w, false
		}
		w.BaselineBackends = append(w.BaselineBackends, c.base.backends(branch.Forward.Clusters)...)
		// Report the difference from the route's own branch, or else from the first branch that forwards.
		isFirst := w.Kind == Exposed
		if isFirst || sameObject(branch, now) {
			w.Baseline, w.Weakenings = branch, weakenings
			w.Kind = Rerouted
			if len(weakenings) > 0 {
				w.Kind = Weakened
			}
		}
	}
	w.Backends = c.next.backends(now.Forward.Clusters)
	if w.Baseline != nil {
		w.BaselineOrigins = w.Baseline.Origins
		w.KeepsGuards = w.Kind == Exposed && !protectsByResponding(w.Baseline) && len(c.guardWeakenings(w.Baseline, now)) == 0
	}
	guards := ir.GuardsOf(c.next.chain, now)
	w.Authenticated = strength.AnyAsksEveryClient(guards) || requiresCertificate(guards)
	return w, strength.AllowsSomeClient(guards)
}

// protectsByResponding reports whether a route that does not forward is meant to keep its requests from a backend.
func protectsByResponding(r *ir.Route) bool {
	if r.Rejects() {
		return r.Direct.Reason != ir.ReasonNoBackend
	}
	return redirectsToHTTPS(r)
}

// keepsDestination reports whether now sends requests only where was sends them.
func (c *connection) keepsDestination(was, now *ir.Route) bool {
	// Only Diff follows rewrites, by which GET /m/admin can reach the backend as /admin.
	if c.detailed && !sameRewrite(was, now) {
		return false
	}
	mayBypassGuards := c.detailed && (rewritesToOtherHost(was, now) || len(c.newMirrors(was, now)) > 0)
	if mayBypassGuards {
		return false
	}
	// For Diff, a cluster can keep its name while its Service leads elsewhere.
	sameClusters := !c.detailed && listutil.Every(now.Forward.Clusters, func(x ir.WeightedCluster) bool { return hasCluster(was.Forward.Clusters, x.Cluster) })
	// Two clusters with different settings can have the same backend.
	return sameClusters || listutil.Subset(c.next.backends(now.Forward.Clusters), c.base.backends(was.Forward.Clusters))
}

// lostNormalization returns rules for the paths that only the baseline rewrites or rejects before routing. Without that step
// they can pass by a guarded route: GET //admin matches / and not /admin, but the backend may treat it as /admin.
func (c *connection) lostNormalization() (out []*rule) {
	was, now := settings(c.base.chain), settings(c.next.chain)
	add := func(lost bool, detail string, m ir.Match) {
		if lost {
			r := newRule(new(m), "")
			r.normalization = &strength.Weakening{Guard: strength.PathNormalization, Detail: detail, Origins: slices.Concat(was.Origins, now.Origins)}
			out = append(out, r)
		}
	}
	escaped := ir.Match{PathKind: ir.PathRegex, Path: ".*(?:%2[Ff]|%5[Cc]).*"}
	keepsEscaped := !now.RejectEscapedSlashes && !now.RedirectEscapedSlashes
	add(was.MergeSlashes && !now.MergeSlashes, "repeated slashes are no longer merged", ir.Match{PathKind: ir.PathRegex, Path: ".*(?://).*"})
	add(was.RejectEscapedSlashes && keepsEscaped, "escaped slashes are no longer rejected", escaped)
	add(was.RedirectEscapedSlashes && keepsEscaped, "escaped slashes are no longer redirected", escaped)
	// Many backends read x_user as x-user, which a guard may set.
	underscore := ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: []ir.ValueMatch{{Name: "x_user", Kind: ir.ValuePresent}}}
	add(!allowsUnderscores(&was) && allowsUnderscores(&now), "headers with underscores now reach the backend", underscore)
	return out
}

func allowsUnderscores(s *ir.HTTPSettings) bool {
	return cmp.Or(s.HeadersWithUnderscoresAction, "ALLOW") == "ALLOW"
}
