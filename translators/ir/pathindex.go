package ir

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
)

// PathIndex finds positions in a list of routes by a prefix of their paths, such as Match.CommonPrefix. Prefixes are compared
// byte for byte. The positions are in groups, for example by host, and the first search of a group sorts it. A search yields one
// ascending list for each prefix, which the caller must not change. It is not safe for concurrent use.
type PathIndex[Group comparable] struct {
	groups   map[Group][]int
	prefixOf func(position int) string
	sorted   map[Group]sortedPaths
}

// sortedPaths has distinct prefixes in order, and a list of positions for each.
type sortedPaths struct {
	prefixes  []string
	positions [][]int
}

// NewPathIndex indexes the groups of positions, which must not change afterwards.
func NewPathIndex[Group comparable](groups map[Group][]int, prefixOf func(position int) string) *PathIndex[Group] {
	return &PathIndex[Group]{groups, prefixOf, map[Group]sortedPaths{}}
}

func (index *PathIndex[Group]) group(g Group) sortedPaths {
	x, ok := index.sorted[g]
	if !ok && len(index.groups[g]) > 0 {
		x = sortPaths(index.groups[g], index.prefixOf)
		index.sorted[g] = x
	}
	return x
}

func sortPaths(positions []int, prefixOf func(int) string) sortedPaths {
	type route struct {
		prefix   string
		position int
	}
	routes := make([]route, len(positions))
	for i, position := range positions {
		routes[i] = route{prefixOf(position), position}
	}
	slices.SortFunc(routes, func(a, b route) int { return cmp.Or(strings.Compare(a.prefix, b.prefix), a.position-b.position) })
	x := sortedPaths{make([]string, 0, len(routes)), make([][]int, 0, len(routes))}
	sorted, start := make([]int, len(routes)), 0
	for i, r := range routes {
		sorted[i] = r.position
		if end := i + 1; end == len(routes) || routes[end].prefix != r.prefix {
			x.prefixes = append(x.prefixes, r.prefix)
			x.positions = append(x.positions, sorted[start:end])
			start = end
		}
	}
	return x
}

// Above yields the positions whose prefix is a prefix of path. For "/a/b", those are the positions with "/a/b", "/a" and "/".
func (index *PathIndex[Group]) Above(g Group, path string) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		x := index.group(g)
		prefix, candidates := path, x.prefixes
		for {
			i, found := slices.BinarySearch(candidates, prefix)
			if found && !yield(x.positions[i]) {
				return
			}
			if i == 0 {
				return
			}
			// Any shorter prefix of the path is also a prefix of the preceding entry.
			prefix, candidates = sharedPrefix(prefix, candidates[i-1]), candidates[:i]
		}
	}
}

// Related is like Above, but also yields the positions whose prefix extends the path, such as "/a/bc".
func (index *PathIndex[Group]) Related(g Group, path string) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		x := index.group(g)
		start := sort.Search(len(x.prefixes), func(i int) bool { return x.prefixes[i] > path })
		for i := start; i < len(x.prefixes) && strings.HasPrefix(x.prefixes[i], path); i++ {
			if !yield(x.positions[i]) {
				return
			}
		}
		index.Above(g, path)(yield)
	}
}

func sharedPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
