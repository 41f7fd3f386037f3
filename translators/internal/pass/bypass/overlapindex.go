package bypass

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// overlapIndex finds the rules that a regular expression or a rewrite can overlap, so that not all pairs of rules are compared.
type overlapIndex struct {
	rules   []*rule
	guarded map[guardedGroup][]int
	// byPath has the rules of each host and of allHosts, by the start of their paths in lower case.
	byPath *ir.PathIndex[string]
}

// guardedGroup selects the guarded rules of a host and Service that have a given guard and another one. The zero guardID selects all.
type guardedGroup struct {
	routeGroup
	guardID attach.GuardID
	// forRewrites selects the rules that a rewrite can overlap, instead of a regular expression.
	forRewrites bool
}

func newOverlapIndex(rules []*rule) overlapIndex {
	x := overlapIndex{rules: rules, guarded: map[guardedGroup][]int{}}
	heirs := slices.DeleteFunc(slices.Clone(rules), func(r *rule) bool { return !r.inheritsInPart() })
	if len(heirs) == 0 {
		return x
	}
	// A policy that selects all routes leaves nothing to inherit.
	common := slices.Clone(heirs[0].Guards)
	for _, heir := range heirs {
		common = slices.DeleteFunc(common, func(g attach.RuleGuard) bool { return !heir.Has(g.ID) })
	}
	isCommon := func(g attach.RuleGuard) bool {
		return slices.ContainsFunc(common, func(c attach.RuleGuard) bool { return c.ID == g.ID })
	}
	byHost := map[string][]int{}
	for i, r := range rules {
		byHost[r.host] = append(byHost[r.host], i)
		byHost[allHosts] = append(byHost[allHosts], i)
		if r.hasInherited { // The rule from which a header rule inherits covers its requests.
			continue
		}
		guards := slices.DeleteFunc(slices.Clone(r.Guards), isCommon)
		if slices.ContainsFunc(guardedPaths(r, guards, nil), isBelowRoot) {
			x.add(i, false)
		}
		if slices.ContainsFunc(guardedPaths(r, guards, &literalpath.Move{}), isBelowRoot) {
			x.add(i, true)
		}
	}
	x.byPath = ir.NewPathIndex(byHost, func(i int) string { return strings.ToLower(rules[i].start) })
	return x
}

// isBelowRoot is false for all paths of a Service, as a Mapping guards them with its default rewrite. No rule is outside those.
func isBelowRoot(paths ir.Match) bool { return !matchesAllPaths(&paths) }

func (x overlapIndex) add(position int, forRewrites bool) {
	r := x.rules[position]
	for _, host := range [...]string{r.host, allHosts} {
		for _, service := range r.services {
			group := guardedGroup{routeGroup: routeGroup{host, service}, forRewrites: forRewrites}
			x.guarded[group] = append(x.guarded[group], position)
			if len(r.Guards) == 1 {
				continue
			}
			for _, g := range r.Guards {
				group.guardID = g.ID
				x.guarded[group] = append(x.guarded[group], position)
			}
		}
	}
}

// hostGroups returns the groups whose rules can match a host of r.
func (r *rule) hostGroups() []string {
	if r.host == "" {
		return []string{allHosts}
	}
	return []string{r.host, ""}
}

// related returns the positions of the rules on a heir's hosts whose paths start above or below a path.
func (x overlapIndex) related(heir *rule, path string) (positions []int) {
	for _, host := range heir.hostGroups() {
		for list := range x.byPath.Related(host, strings.ToLower(path)) {
			positions = append(positions, list...)
		}
	}
	return positions
}

// guardedFor returns the sorted positions of the rules from which a heir may inherit, after a move that may be nil.
func (x overlapIndex) guardedFor(heir *rule, move *literalpath.Move) (positions []int) {
	for _, host := range heir.hostGroups() {
		for _, service := range append(slices.Clip(heir.services), attach.AnyService) {
			group := guardedGroup{routeGroup: routeGroup{host, service}, forRewrites: move != nil}
			for _, i := range x.withGuardsOf(heir, group) {
				start := x.rules[i].start
				if move != nil || literalpath.HasPrefixFold(start, heir.start) || literalpath.HasPrefixFold(heir.start, start) {
					positions = append(positions, i)
				}
			}
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// withGuardsOf narrows a group by the heir's rarest guard that keeps strangers out. The heir inherits only from rules that have
// each of those.
func (x overlapIndex) withGuardsOf(heir *rule, group guardedGroup) []int {
	rarest := x.guarded[group]
	for _, g := range heir.Guards {
		group.guardID = g.ID
		if g.RejectsStrangers && len(x.guarded[group]) < len(rarest) {
			rarest = x.guarded[group]
		}
	}
	return rarest
}
