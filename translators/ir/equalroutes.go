package ir

import (
	"reflect"
	"slices"
)

// RouteComparer compares routes by content. It compares each pair of features once, because many routes can share a long list of
// addresses. It keeps those features and the equal routes, so use it for one pass. The zero value is ready for use.
type RouteComparer struct {
	features map[[2]*Feature]bool
	// twins has the pairs that are known to be equal. The parts of a review ask about the same pairs.
	twins map[[2]*Route]bool
}

// Equal reports whether two routes have the same content. It ignores Sources.
func (c *RouteComparer) Equal(a, b *Route) bool {
	if a == b || c.twins[[2]*Route{a, b}] || c.twins[[2]*Route{b, a}] {
		return true
	}
	if !c.equalRoutes(a, b) {
		return false
	}
	if c.twins == nil {
		c.twins = map[[2]*Route]bool{}
	}
	c.twins[[2]*Route{a, b}] = true
	return true
}

func (c *RouteComparer) equalRoutes(a, b *Route) bool {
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

// HasSameSettings reports whether two clusters have the same content, except for the routes that share them.
func (c *Cluster) HasSameSettings(other *Cluster) bool {
	c = new(*c)
	c.Origins = other.Origins
	return reflect.DeepEqual(c, other)
}

// ContainsEqual reports whether the list has an element with the content of x.
func ContainsEqual[T any](list []T, x T) bool {
	return slices.ContainsFunc(list, func(other T) bool { return reflect.DeepEqual(other, x) })
}
