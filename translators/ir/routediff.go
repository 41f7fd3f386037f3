package ir

import (
	"iter"
	"slices"
)

// RouteChange is a route that was added to a list or removed from it.
type RouteChange struct {
	Route *Route
	Added bool
	// Old and New are the numbers of routes before the change in the two lists.
	Old, New int
}

// DiffRoutes compares two lists by pointer, and yields the changes in order. The other routes have the same order in both lists,
// so a change of order appears as removals and additions.
func DiffRoutes(old, now []*Route) iter.Seq[RouteChange] {
	return func(yield func(RouteChange) bool) {
		head, tail := CommonEnds(old, now)
		old, now := old[:len(old)-tail], now[:len(now)-tail]
		remains := routeFinder(old)
		for i, j := head, head; i < len(old) || j < len(now); {
			change := RouteChange{Old: i, New: j}
			switch {
			case i < len(old) && j < len(now) && old[i] == now[j]:
				i, j = i+1, j+1
				continue
			case j < len(now) && !remains(now[j], i):
				change.Route, change.Added = now[j], true
				j++
			default:
				change.Route = old[i]
				i++
			}
			if !yield(change) {
				return
			}
		}
	}
}

// CommonEnds returns the numbers of routes before the first change and after the last. The two parts do not overlap.
func CommonEnds(old, now []*Route) (head, tail int) {
	n := min(len(old), len(now))
	for head < n && old[head] == now[head] {
		head++
	}
	for tail < n-head && old[len(old)-1-tail] == now[len(now)-1-tail] {
		tail++
	}
	return head, tail
}

// routeFinder returns a function that reports whether routes[from:] has a route. It builds a map only after many calls, because
// most edits change a few routes.
func routeFinder(routes []*Route) func(r *Route, from int) bool {
	const maxScans = 64
	scans := 0
	var ends map[*Route]int
	return func(r *Route, from int) bool {
		scans++
		if scans <= maxScans {
			return slices.Contains(routes[from:], r)
		}
		if ends == nil {
			ends = make(map[*Route]int, len(routes))
			for i, route := range routes {
				ends[route] = i + 1
			}
		}
		return ends[r] > from
	}
}
