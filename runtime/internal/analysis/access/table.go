package access

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ruleTable holds the rules of a virtual host in order. Many hosts can share one, so it finds rules by host and by object.
type ruleTable struct {
	rules []*rule
	positions
	byOrigin map[ir.Origin][]*rule // see of
	byPath   *ir.PathIndex[string] // see related
	served   map[servedPath]bool   // see keeps
	// rejections has the routes that reject other spellings; see rejected.
	rejections *ruleTable
	// matchesHosts means that some rule has a condition on the host.
	matchesHosts bool
}

func newRuleTable(rules []*rule) *ruleTable {
	matchesHost := func(r *rule) bool {
		return slices.ContainsFunc(r.conditions, func(c condition) bool { return c.field == hostField })
	}
	return &ruleTable{rules: rules, positions: positionsOf(rules), matchesHosts: slices.ContainsFunc(rules, matchesHost)}
}

// routeRules returns a table with one rule for each route of the virtual host. None is total.
func routeRules(v *ir.VirtualHost, strippedPort string) *ruleTable {
	rules := make([]*rule, len(v.Routes))
	for i, r := range v.Routes {
		rules[i] = newRule(&r.Match, strippedPort)
	}
	return newRuleTable(rules)
}

// positions lists all rules of a table, and those of each rule.host.
type positions struct {
	all    []int
	byHost map[string][]int
}

func positionsOf(rules []*rule) positions {
	p := positions{all: make([]int, len(rules)), byHost: map[string][]int{}}
	for i, r := range rules {
		p.all[i], p.byHost[r.host] = i, append(p.byHost[r.host], i)
	}
	return p
}

// forHost returns the positions of the rules that may match a hostKey, in order. "" selects all.
func (t *ruleTable) forHost(host string) []int {
	if host == "" {
		return t.all
	}
	return slices.Sorted(slices.Values(slices.Concat(t.byHost[host], t.byHost[""])))
}

// forDomains is like forHost for all domains of a virtual host, which may be nil.
func (t *ruleTable) forDomains(v *ir.VirtualHost) []int {
	if v == nil {
		return t.all
	}
	found := slices.Clone(t.byHost[""])
	for _, name := range namesOf(v) {
		if hostname.IsWildcard(name) {
			return t.all
		}
		found = append(found, t.byHost[hostKey(name)]...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// forPath is like forHost, but omits the rules that match no path with the prefix.
func (t *ruleTable) forPath(host, prefix string) []int {
	found := slices.Concat(slices.Collect(t.related(host, prefix))...)
	slices.Sort(found)
	return found
}

// related yields the result of forPath in unsorted parts.
func (t *ruleTable) related(host, prefix string) iter.Seq[[]int] {
	const allRules = ":" // No hostKey has a colon.
	if t.byPath == nil {
		groups := map[string][]int{allRules: t.all}
		maps.Copy(groups, t.byHost)
		t.byPath = ir.NewPathIndex(groups, func(i int) string { return strings.ToLower(t.rules[i].prefix) })
	}
	prefix = strings.ToLower(prefix)
	if host == "" {
		return t.byPath.Related(allRules, prefix)
	}
	return func(yield func([]int) bool) {
		for _, group := range [...]string{host, ""} { // a rule that names no host applies to this one too
			for part := range t.byPath.Related(group, prefix) {
				if !yield(part) {
					return
				}
			}
		}
	}
}

// hasFewerRelated reports whether forPath would return fewer positions than the limit.
func (t *ruleTable) hasFewerRelated(r *rule, limit int) bool {
	for part := range t.related(r.host, r.prefix) {
		limit -= len(part)
		if limit <= 0 {
			return false
		}
	}
	return true
}

// hostKey is equal for authorities that differ only in case or port.
func hostKey(authority string) string {
	name, _, _ := strings.Cut(authority, ":")
	return strings.ToLower(name)
}

// servedPath is a path of a route object.
type servedPath struct {
	object ir.Origin
	kind   ir.PathKind
	path   string
}

func servedPathOf(r *ir.Route) servedPath {
	return servedPath{owner(r.Origins), r.Match.PathKind, r.Match.Path}
}

// keeps reports whether any rule keeps the route; see rule.keeps.
func (t *ruleTable) keeps(route *ir.Route) bool {
	if t.served == nil {
		t.served = map[servedPath]bool{}
		for _, r := range t.rules {
			for _, x := range r.routes {
				if serves(x) {
					t.served[servedPathOf(x)] = true
				}
			}
		}
	}
	return t.served[servedPathOf(route)]
}

// of returns the rules with a route of the same object.
func (t *ruleTable) of(route *ir.Route) []*rule {
	if t.byOrigin == nil {
		t.byOrigin = map[ir.Origin][]*rule{}
		for _, r := range t.rules {
			for _, x := range r.routes {
				t.byOrigin[owner(x.Origins)] = append(t.byOrigin[owner(x.Origins)], r)
			}
		}
	}
	return t.byOrigin[owner(route.Origins)]
}

// intercepted returns the conditions of the first rule before the position that takes the request, or nil.
func (t *ruleTable) intercepted(s *solver, r request, before int) []condition {
	if i := t.first(s, r, before); i < before {
		return onPath(t.rules[i].conditions)
	}
	return nil
}

// first returns the position of the first rule that takes the request, or before if no earlier rule does.
func (t *ruleTable) first(s *solver, r request, before int) int {
	host := r[hostField]
	for _, i := range t.forPath(hostKey(host), r[pathField]) {
		if i >= before {
			break
		}
		e := t.rules[i]
		// A rule that is not total, such as a lone canary, lets some matching requests pass on.
		if !e.total || !mayOverlap(e.hostPrefix, host) {
			continue
		}
		appliesToHost := e.host == "" || e.host == hostKey(host)
		if appliesToHost && s.matches(onPath(e.on(hostKey(host))), r) {
			return i
		}
	}
	return before
}

// openRules tracks the baseline rules that requests can still reach while the next table is walked.
type openRules struct {
	table *ruleTable
	// passed has the keys of the rules that the next table has had.
	passed map[string]bool
	positions
}

func newOpenRules(t *ruleTable) *openRules {
	return &openRules{table: t, passed: make(map[string]bool, len(t.rules)), positions: positionsOf(t.rules)}
}

// maxScan is the number of open rules up to which the table's index is not consulted. Tables that mostly agree never need it.
const maxScan = 32

// overlapping returns the positions up to last of the open rules that may have a request in common with r.
func (o *openRules) overlapping(r *rule, last int) (found []int) {
	upToLast := func(list []int) int {
		end, _ := slices.BinarySearch(list, last+1)
		return end
	}
	open := upToLast(o.all)
	if r.host != "" {
		open = upToLast(o.byHost[r.host]) + upToLast(o.byHost[""])
	}
	// Read the shorter list: the rules with a related path, or the open rules.
	if open > maxScan && o.table.hasFewerRelated(r, open) {
		return slices.DeleteFunc(o.table.forPath(r.host, r.prefix), func(i int) bool {
			other := o.table.rules[i]
			return i > last || o.passed[other.key] || !other.mayOverlap(r)
		})
	}
	search := func(list []int) []int {
		end := upToLast(list)
		start := end // passed rules are removed by moving the others towards the end
		for _, i := range slices.Backward(list[:end]) {
			if other := o.table.rules[i]; !o.passed[other.key] {
				start--
				list[start] = i
				if other.mayOverlap(r) {
					found = append(found, i)
				}
			}
		}
		return list[start:]
	}
	if r.host == "" {
		o.all = search(o.all)
	} else {
		o.byHost[r.host], o.byHost[""] = search(o.byHost[r.host]), search(o.byHost[""])
	}
	slices.Sort(found)
	return found
}
