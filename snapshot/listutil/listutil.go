// Package listutil has the functions on slices that the standard library lacks.
package listutil

import (
	"slices"
	"strings"
)

// Every reports whether all elements pass the test.
func Every[T any](list []T, test func(T) bool) bool {
	for _, x := range list {
		if !test(x) {
			return false
		}
	}
	return true
}

// Subset reports whether all has each element of part.
func Subset[T comparable](part, all []T) bool { return Every(part, Membership(all)) }

// Membership returns a test for the elements of a list, for repeated use.
func Membership[T comparable](list []T) func(T) bool {
	if len(list) <= 16 {
		return func(x T) bool { return slices.Contains(list, x) }
	}
	set := make(map[T]bool, len(list))
	for _, x := range list {
		set[x] = true
	}
	return func(x T) bool { return set[x] }
}

// Joined separates the texts of the elements with commas. It omits a text that repeats the previous one.
func Joined[T any](list []T, text func(T) string) string {
	parts := make([]string, len(list))
	for i, x := range list {
		parts[i] = text(x)
	}
	return strings.Join(slices.Compact(parts), ", ")
}

// AppendFound appends the element unless it is nil.
func AppendFound[T any](list []T, element *T) []T {
	if element == nil {
		return list
	}
	return append(list, *element)
}
