package envoy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A route configuration with Sources has a scope for each label, which holds only the guards that requests with that label can reach.

// reach holds, by the key of each guard set in a virtual host, the scopes that can reach it.
type reach map[string]map[*scope]bool

// reachOf returns the reach of each virtual host of a shared route configuration.
func (s *slotState) reachOf(config *ir.RouteConfig, hosts []*cachedHost) []reach {
	byDomain := make(map[string]*scope, len(config.Labels))
	for domain, label := range config.Labels {
		byDomain[domain] = s.scopes[label]
	}
	out := make([]reach, len(hosts))
	for i, h := range hosts {
		out[i] = reach{}
		everywhere := map[string]bool{}
		for j, p := range h.list.encoded {
			for _, set := range p.guards {
				if set == nil || len(set.uses) == 0 || everywhere[set.key] {
					continue
				}
				if domain := h.list.src[j].Match.Domain; domain != "" {
					out[i].add(set, byDomain, domain)
				} else {
					out[i].add(set, byDomain, h.src.Domains...)
					everywhere[set.key] = true
				}
			}
		}
	}
	return out
}

func (r reach) add(set *guardSet, byDomain map[string]*scope, domains ...string) {
	if r[set.key] == nil {
		r[set.key] = map[*scope]bool{}
	}
	for _, d := range domains {
		if s := hostname.Lookup(byDomain, d); s != nil {
			r[set.key][s] = true
		}
	}
}

// assignTogether gives each owner one slot index in all the scopes that have its guards, because a route has the same marks for
// all of them. It returns the scopes in which owners share a slot.
func assignTogether(p pool, scopesOf map[string]map[*scope]bool) (crowded []*scope) {
	type place struct {
		scope *scope
		lane  int
	}
	taken := map[place]bool{}
	take := func(owner string, lane int) {
		for s := range scopesOf[owner] {
			if taken[place{s, lane}] {
				crowded = append(crowded, s)
			}
			if s.owners[p] == nil {
				s.owners[p] = map[string]int{}
			}
			maps.DeleteFunc(s.owners[p], func(other string, at int) bool { return at == lane && !scopesOf[other][s] })
			s.owners[p][owner], taken[place{s, lane}] = lane, true
		}
	}
	// held counts the scopes in which each owner has each index.
	held, unsettled := map[string]map[int]int{}, []string{}
	for _, owner := range sortedKeys(scopesOf) {
		held[owner] = map[int]int{}
		for s := range scopesOf[owner] {
			if lane, assigned := s.owners[p][owner]; assigned {
				held[owner][lane]++
			}
		}
		if lanes := slices.Collect(maps.Keys(held[owner])); len(lanes) == 1 && held[owner][lanes[0]] == len(scopesOf[owner]) {
			take(owner, lanes[0])
		} else {
			unsettled = append(unsettled, owner)
		}
	}
	slices.SortStableFunc(unsettled, func(a, b string) int { return cmp.Compare(len(scopesOf[b]), len(scopesOf[a])) })
	for _, owner := range unsettled {
		conflicts := make([]int, manyLanes)
		for s := range scopesOf[owner] {
			conflicts = conflicts[:min(len(conflicts), s.lanes)]
			for lane := range conflicts {
				if taken[place{s, lane}] {
					conflicts[lane]++
				}
			}
		}
		best := 0
		for lane := range conflicts {
			if cmp.Or(conflicts[lane]-conflicts[best], held[owner][best]-held[owner][lane]) < 0 {
				best = lane
			}
		}
		take(owner, best)
	}
	return crowded
}
