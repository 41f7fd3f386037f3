package ir

import (
	"slices"
	"strings"
)

// Find returns the node with the name from a list that is sorted by name, or nil.
func Find[Node named](list []Node, name string) (node Node) {
	if i, ok := slices.BinarySearchFunc(list, name, func(n Node, name string) int { return strings.Compare(n.name(), name) }); ok {
		node = list[i]
	}
	return node
}

type named interface{ name() string }

func (l *Listener) name() string    { return l.Name }
func (c *RouteConfig) name() string { return c.Name }
func (v *VirtualHost) name() string { return v.Name }
func (c *Cluster) name() string     { return c.Name }
func (s *Secret) name() string      { return s.Name }
func (r *Resource) name() string    { return r.Name }
