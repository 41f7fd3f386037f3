package hostname

import (
	"slices"
	"sort"
	"strings"
	"sync"
)

// Index finds items by their host pattern without comparing all of them. Results are in the order of the items.
// It is safe for concurrent use.
type Index[T any] struct {
	items     []T
	positions map[string][]int // by pattern
	// suffixes and prefixes are the positions of the patterns that start or end with "*".
	suffixes, prefixes []int
	// sorted returns the distinct patterns in order, and reversed the same written backwards. Only wildcard queries need them.
	sorted, reversed func() []string
}

// NewIndex indexes the items, which must not change afterwards.
func NewIndex[T any](items []T, pattern func(T) string) *Index[T] {
	x := &Index[T]{items: items, positions: make(map[string][]int, len(items))}
	for i, item := range items {
		p := pattern(item)
		x.positions[p] = append(x.positions[p], i)
		if strings.HasPrefix(p, "*") {
			x.suffixes = append(x.suffixes, i)
		}
		if strings.HasSuffix(p, "*") {
			x.prefixes = append(x.prefixes, i)
		}
	}
	sortedBy := func(key func(string) string) func() []string {
		return sync.OnceValue(func() []string {
			keys := make([]string, 0, len(x.positions))
			for p := range x.positions {
				keys = append(keys, key(p))
			}
			slices.Sort(keys)
			return keys
		})
	}
	x.sorted, x.reversed = sortedBy(func(p string) string { return p }), sortedBy(reverse)
	return x
}

// Covering returns the items whose pattern covers the given one.
func (x *Index[T]) Covering(pattern string) []T { return x.at(x.covering(nil, pattern)) }

// Covered returns the items whose pattern the given one covers.
func (x *Index[T]) Covered(pattern string) []T { return x.at(x.covered(nil, pattern)) }

// Overlapping returns the items whose pattern overlaps the given one.
func (x *Index[T]) Overlapping(pattern string) []T {
	found := x.covered(x.covering(nil, pattern), pattern)
	if strings.HasPrefix(pattern, "*") {
		found = append(found, x.prefixes...)
	}
	if strings.HasSuffix(pattern, "*") {
		found = append(found, x.suffixes...)
	}
	return x.at(found)
}

func (x *Index[T]) covering(found []int, pattern string) []int {
	if len(x.suffixes)+len(x.prefixes) == 0 {
		return append(found, x.positions[pattern]...)
	}
	for wider := range Covering(pattern) {
		found = append(found, x.positions[wider]...)
	}
	return found
}

func (x *Index[T]) covered(found []int, pattern string) []int {
	add := func(p string) {
		if Covers(pattern, p) {
			found = append(found, x.positions[p]...)
		}
	}
	if suffix, ok := strings.CutPrefix(pattern, "*"); ok {
		for _, key := range withPrefix(x.reversed(), reverse(suffix)) {
			add(reverse(key))
		}
	} else if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		for _, key := range withPrefix(x.sorted(), prefix) {
			add(key)
		}
	} else {
		add(pattern)
	}
	return found
}

func (x *Index[T]) at(positions []int) (items []T) {
	slices.Sort(positions)
	for _, i := range slices.Compact(positions) {
		items = append(items, x.items[i])
	}
	return items
}

func withPrefix(sorted []string, prefix string) []string {
	sorted = sorted[sort.SearchStrings(sorted, prefix):]
	return sorted[:sort.Search(len(sorted), func(i int) bool { return !strings.HasPrefix(sorted[i], prefix) })]
}

func reverse(s string) string {
	b := []byte(s)
	slices.Reverse(b)
	return string(b)
}
