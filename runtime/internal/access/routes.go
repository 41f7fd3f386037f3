package access

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// rule is a run of routes with one match: a single route, or the branches of a traffic split.
type rule struct {
	routes     []*ir.Route
	conditions []condition
	key        string
	prefix     string // of the path
	hostPrefix string
	// host is the hostKey of all its requests, or "". named is the condition that requires it.
	host  string
	named condition
	// excluded are the inverted conditions on the host, such as the exceptions of a wildcard Ingress, in the form of named.
	excluded map[condition]bool
	// exclusions is nil unless there are such conditions.
	exclusions *exclusionIndex
	// matchID caches the matchID of its routes.
	matchID string
	// total means that no matching request passes on to later rules.
	total bool
	// normalization is set on a rule that stands for a setting of the connection manager.
	normalization *Weakening
}

func newRule(m *ir.Match, strippedPort string) *rule {
	r := &rule{conditions: conditions(m, strippedPort)}
	r.key, r.prefix = key(r.conditions), r.conditions[0].literalPrefix()
	for _, c := range r.conditions {
		if c.field != hostField {
			continue
		}
		if !c.invert {
			r.hostPrefix = c.literalPrefix()
		}
		if !c.namesHost() {
			continue
		}
		named := condition{kind: c.kind, value: strings.ToLower(c.value), port: c.port}
		switch {
		case !c.invert:
			r.host, r.named = hostKey(c.value), named
		case c.fold && r.excluded == nil:
			r.excluded = map[condition]bool{named: true}
		case c.fold:
			r.excluded[named] = true
		}
	}
	if r.excluded != nil {
		r.exclusions = indexExclusions(r.conditions)
	}
	return r
}

// mayOverlap reports whether the literal parts of two rules allow a common request.
func (r *rule) mayOverlap(other *rule) bool {
	return mayOverlap(r.hostPrefix, other.hostPrefix) && mayOverlap(r.prefix, other.prefix) && !r.excluded[other.named] && !other.excluded[r.named]
}

func rules(v *ir.VirtualHost, strippedPort string) []*rule {
	if v == nil {
		return nil
	}
	out := make([]*rule, 0, len(v.Routes)+1)
	for _, route := range v.Routes {
		share := route.Match.Fraction
		if share != nil && share.Numerator == 0 || route.Name == ir.AmbiguousRouteName && route.Forward == nil { // the latter come and go with guards
			continue
		}
		r := newRule(&route.Match, strippedPort)
		if n := len(out); n > 0 && out[n-1].key == r.key && !out[n-1].total {
			r = out[n-1]
		} else {
			out = append(out, r)
		}
		r.routes, r.total = append(r.routes, route), share == nil || share.Numerator >= share.Denominator
	}
	// Branches of one split can differ in case sensitivity. Number the repeats of a match, so that each has its own twin.
	partial := map[string]int{}
	for _, r := range out {
		repeat := partial[r.key]
		if !r.total {
			partial[r.key]++
		}
		r.key += strings.Repeat("\x03", repeat)
	}
	return out
}

// candidate is a pair of rules that widens access if some request reaches both.
type candidate struct {
	Widening
	base, next int
}

// tablePair is the comparison of two route tables, before hosts are considered.
type tablePair struct {
	base, next *ruleTable
	candidates []*candidate
}

type tableKey struct {
	baseChain, nextChain *ir.FilterChain
	base, next           *ir.VirtualHost
	weakenings           int // changes with the content of a CA Secret, while the chains do not
	newCredentials       string
	otherAddress         bool
	detailed             bool
}

func (c *Comparer) tables(conn *connection, was, now *ir.VirtualHost) *tablePair {
	k := tableKey{conn.base.chain, conn.next.chain, was, now, len(conn.weakenings), strings.Join(conn.newCredentials, " "), conn.clientAddressDiffers(), c.detailed}
	t := c.cache[k]
	if t == nil {
		if t = c.previous[k]; t == nil {
			c.Tables++
			t = c.compareTables(conn, was, now)
		}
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
		c.rules[k] = newRuleTable(rules(v, k.strippedPort))
	}
	return c.rules[k]
}

// compareTables compares the rules of each virtual host that may match the domains of the other.
func (c *Comparer) compareTables(conn *connection, was, now *ir.VirtualHost) *tablePair {
	if c.removal != nil && was == now || !slices.ContainsFunc(now.Routes, conn.compares) {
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

// compareRules pairs each rule of now at the positions with the rules of was that its requests could reach. A baseline rule is out
// of the running once now has had a rule with the same match, so tables that mostly agree take linear time.
func (c *connection) compareRules(s *solver, was []*rule, now *ruleTable, positions []int) *tablePair {
	noRoute := &rule{total: true, conditions: conditions(&ir.Match{PathKind: ir.PathPrefix, Path: "/"}, "")}
	base := slices.Concat(c.lostNormalization(), was, []*rule{noRoute})
	t := &tablePair{base: newRuleTable(base), next: now}
	twins := make(map[string]int, len(base))
	for i, r := range slices.Backward(base) {
		twins[r.key] = i
	}
	open := newOpenRules(t.base)
	for _, n := range positions {
		r := now.rules[n]
		if open.passed[r.key] {
			continue
		}
		last, twinned := twins[r.key]
		if !twinned {
			last = len(base) - 1
		}
		for _, route := range r.routes {
			if !c.compares(route) || ir.GuardsOf(c.next.chain, route).Closed() {
				continue
			}
			fresh := !twinned || !slices.ContainsFunc(base[last].routes, func(x *ir.Route) bool { return slices.Equal(x.Origins, route.Origins) })
			compare := c.compareRoute
			if c.removal != nil {
				if twinned && base[last].keeps(route) || !c.removal.examines(route.Origins, route.Name+route.Match.Path) {
					continue
				}
				compare = c.replacement
			}
			moved := fresh && c.removal == nil && c.pathMoved(s, t, r, route)
			for _, b := range open.overlapping(r, last) {
				if other := base[b]; other.total || other.normalization != nil || other.key == r.key {
					if w, ok := compare(other, route); ok {
						w.NewRoute, w.PathMoved = fresh, moved
						t.candidates = append(t.candidates, &candidate{w, b, n})
					}
				}
			}
		}
		open.passed[r.key] = r.total
	}
	if len(t.candidates) == 0 {
		return &tablePair{}
	}
	return t
}

// compares reports whether a route of the next program is of interest. Only one that forwards can widen access.
func (c *connection) compares(r *ir.Route) bool {
	if c.removal != nil {
		return serves(r)
	}
	return r.Forward != nil
}

// compareRoute compares a forwarding route with a baseline rule. A split is as open as its most open branch.
func (c *connection) compareRoute(was *rule, now *ir.Route) (Widening, bool) {
	w := Widening{Kind: Exposed, Route: now, Origins: now.Origins}
	if was.normalization != nil {
		w.Kind, w.Weakenings = Weakened, []Weakening{*was.normalization}
	}
	for _, branch := range was.routes {
		if branch.Forward == nil {
			if w.Baseline == nil {
				w.Baseline = branch
			}
			continue
		}
		weakenings := c.routeWeakenings(branch, now)
		unchanged := len(weakenings) == 0 && (!c.detailed || sameRewrite(branch, now))
		if unchanged && !slices.ContainsFunc(now.Forward.Clusters, func(x ir.WeightedCluster) bool { return !forwardsTo(branch, x.Cluster) }) {
			return w, false
		}
		backends := c.base.backends(branch.Forward.Clusters)
		if unchanged && subset(c.next.backends(now.Forward.Clusters), backends) {
			return w, false
		}
		w.BaselineBackends = append(w.BaselineBackends, backends...)
		if w.Kind == Exposed || slices.Equal(branch.Origins, now.Origins) {
			if w.Kind, w.Weakenings, w.Baseline = Rerouted, weakenings, branch; len(weakenings) > 0 {
				w.Kind = Weakened
			}
		}
	}
	if w.Backends = c.next.backends(now.Forward.Clusters); w.Baseline != nil {
		w.BaselineOrigins = w.Baseline.Origins
	}
	guards := ir.GuardsOf(c.next.chain, now)
	w.Authenticated = guards.Authenticated() || requiresCertificate(guards)
	return w, allowsSomeClient(guards)
}

// pathMoved reports whether the baseline has a route of the same object that differs only by a path which lies outside all
// of the object's paths in the next table.
func (c *connection) pathMoved(s *solver, t *tablePair, r *rule, route *ir.Route) bool {
	own := func(x *ir.Route) bool { return x.Forward != nil && slices.Equal(x.Origins, route.Origins) }
	for _, other := range t.base.of(route) {
		i := slices.IndexFunc(other.routes, own)
		if i < 0 || !subset(other.conditions[1:], r.conditions[1:]) || len(c.routeWeakenings(other.routes[i], route)) > 0 {
			continue
		}
		outside := []constraint{{other.conditions[0], true}}
		for _, x := range t.next.of(route) {
			if slices.ContainsFunc(x.routes, own) {
				outside = append(outside, constraint{x.conditions[0], false})
			}
		}
		if s.assign(request{}, pathField, outside) == found {
			return true
		}
	}
	return false
}

// lostNormalization returns rules for the paths that only the baseline rewrites or rejects before routing. Without that step
// they can pass by a guarded route.
func (c *connection) lostNormalization() (out []*rule) {
	was, now := settings(c.base.chain), settings(c.next.chain)
	add := func(lost bool, detail string, patterns ...string) {
		if lost {
			r := newRule(&ir.Match{PathKind: ir.PathRegex, Path: ".*(?:" + strings.Join(patterns, "|") + ").*"}, "")
			r.normalization = &Weakening{Guard: PathNormalization, Detail: detail, Origins: slices.Concat(was.Origins, now.Origins)}
			out = append(out, r)
		}
	}
	add(was.MergeSlashes && !now.MergeSlashes, "repeated slashes are no longer merged", "//")
	add(was.RejectEscapedSlashes && !now.RejectEscapedSlashes, "escaped slashes are no longer rejected", "%2[Ff]", "%5[Cc]")
	return out
}
