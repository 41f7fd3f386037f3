package ir

import (
	"cmp"
	"iter"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Find returns the node with the name from a list that is sorted by name, or nil.
func Find[Node named](list []Node, name string) (node Node) {
	if i, found := search(list, name); found {
		node = list[i]
	}
	return node
}

// Insert returns the sorted list with the node, unless the list has a node of that name.
func Insert[Node named](list []Node, node Node) []Node {
	if i, found := search(list, node.name()); !found {
		return slices.Insert(slices.Clone(list), i, node)
	}
	return list
}

// AllRoutes yields the routes of all virtual hosts.
func AllRoutes(configs []*RouteConfig) iter.Seq[*Route] {
	return func(yield func(*Route) bool) {
		for _, c := range configs {
			for _, v := range c.VirtualHosts {
				for _, r := range v.Routes {
					if !yield(r) {
						return
					}
				}
			}
		}
	}
}

func search[Node named](list []Node, name string) (int, bool) {
	return slices.BinarySearchFunc(list, name, func(n Node, name string) int { return strings.Compare(n.name(), name) })
}

type named interface{ name() string }

func (l *Listener) name() string        { return l.Name }
func (c *FilterChain) name() string     { return c.Name }
func (c *RouteConfig) name() string     { return c.Name }
func (v *VirtualHost) name() string     { return v.Name }
func (c *Cluster) name() string         { return c.Name }
func (s *Secret) name() string          { return s.Name }
func (r *Resource) name() string        { return r.Name }
func (s *EndpointSet) name() string     { return s.Name }
func (r *EndpointRequest) name() string { return r.Name }

// Target returns the address or endpoint set of a cluster, which stays the same when a setting changes the cluster's name.
// It returns the name of a cluster that the program lacks.
func (p *Program) Target(cluster string) string {
	c := Find(p.Clusters, cluster)
	if c == nil {
		return cluster
	}
	c, _ = c.SplitStandby()
	if c.Host != "" {
		return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
	}
	return cmp.Or(c.EndpointSet, cluster)
}

func (c *FilterChain) Filter(name string) Filter {
	if c.HTTP != nil {
		for _, f := range c.HTTP.Filters {
			if f.Name == name {
				return *f
			}
		}
	}
	return Filter{}
}
