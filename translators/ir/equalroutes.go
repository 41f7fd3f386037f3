package ir

import (
	"reflect"
	"slices"
)

// RouteComparer compares routes by content. It compares each pair of features once, because many routes can share a long list of
// addresses. It keeps those features, so use it for one pass. The zero value is ready for use.
type RouteComparer struct{ features map[[2]*Feature]bool }

// Equal reports whether two routes have the same content. It ignores Sources.
func (c *RouteComparer) Equal(a, b *Route) bool {
	if a == b {
		return true
	}
	if len(a.Features) == 0 && a.Sources == b.Sources {
		return reflect.DeepEqual(a, b)
	}
	if !slices.EqualFunc(a.Features, b.Features, c.equalFeatures) {
		return false
	}
	rest := *a
	rest.Features = b.Features
	rest.Sources = b.Sources
	return reflect.DeepEqual(&rest, b)
}

func (c *RouteComparer) equalFeatures(a, b *Feature) bool {
	pair := [2]*Feature{a, b}
	if _, isKnown := c.features[pair]; !isKnown {
		if c.features == nil {
			c.features = map[[2]*Feature]bool{}
		}
		c.features[pair] = reflect.DeepEqual(a, b)
	}
	return c.features[pair]
}

// ContainsEqual reports whether the list has an element with the content of x.
func ContainsEqual[T any](list []T, x T) bool {
	return slices.ContainsFunc(list, func(other T) bool { return reflect.DeepEqual(other, x) })
}
