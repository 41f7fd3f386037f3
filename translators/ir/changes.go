package ir

import (
	"cmp"
	"iter"
	"slices"
)

// Changes compares two lists that are sorted by name. It yields the old and the new node for each name whose pointers differ.
// A node is nil if its list lacks the name.
func Changes[T any, Node interface {
	*T
	named
}](before, after []Node) iter.Seq2[Node, Node] {
	return func(yield func(old, now Node) bool) {
		if sameSlice(before, after) {
			return
		}
		for i, j := 0, 0; i < len(before) || j < len(after); {
			var old, now Node
			inBoth := i < len(before) && j < len(after)
			switch {
			case inBoth && before[i] == after[j]:
				i, j = i+1, j+1
				continue
			case inBoth && before[i].name() == after[j].name():
				old, now = before[i], after[j]
				i, j = i+1, j+1
			case j == len(after), inBoth && before[i].name() < after[j].name():
				old = before[i]
				i++
			default:
				now = after[j]
				j++
			}
			if !yield(old, now) {
				return
			}
		}
	}
}

// HostChanges yields the Changes of the virtual hosts of each route configuration.
func HostChanges(before, after []*RouteConfig) iter.Seq2[*VirtualHost, *VirtualHost] {
	return func(yield func(old, now *VirtualHost) bool) {
		none := &RouteConfig{}
		for oldConfig, config := range Changes(before, after) {
			for old, now := range Changes(cmp.Or(oldConfig, none).VirtualHosts, cmp.Or(config, none).VirtualHosts) {
				if !yield(old, now) {
					return
				}
			}
		}
	}
}

// SameNodes reports whether two lists have the same pointers. It takes constant time for a list that a compile has reused.
func SameNodes[Node any](a, b []*Node) bool { return sameSlice(a, b) || slices.Equal(a, b) }

func sameSlice[T any](a, b []T) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }
