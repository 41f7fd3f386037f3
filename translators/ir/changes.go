package ir

import "iter"

// Changes compares two lists that are sorted by name. It yields the old and the new node for each name whose pointers differ.
// A node is nil if its list lacks the name.
func Changes[T any, Node interface {
	*T
	named
}](before, after []Node) iter.Seq2[Node, Node] {
	return func(yield func(old, now Node) bool) {
		if len(before) == len(after) && len(before) > 0 && &before[0] == &after[0] {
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
