package effective

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the closed Host on which a Mapping or Ingress waits. A new cluster can have thousands of both, so a route neither
// scans all closed Hosts nor depends on those of other names.

var (
	// defaultPlaces stands for all Listener resources, and the closed Hosts with a wildcard.
	defaultPlaces = Dependency{Table: "default places"}
	// anyClosedHost stands for the other closed Hosts.
	anyClosedHost = Dependency{Table: "closed hosts"}
)

func closedHostNamed(name string) Dependency { return Dependency{"closed host", name} }

// placeIndex has the Listener resources and closed Hosts.
type placeIndex struct {
	// filters are the gateway-wide filters of the first Listener resource.
	filters []*ir.Filter
	// groups is keyed by a label that the hosts' selectors require, or by the zero label.
	groups map[label]*hostGroup
}

type label struct{ key, value string }

type hostGroup struct {
	hosts  []*closedHost
	byName *hostname.Index[*closedHost]
}

type closedHost struct {
	*ir.HostFragment
	object ir.Origin
	// position orders the hosts by object.
	position int
}

// dependenciesOnPlaces returns the dependencies that stand for the listeners and closed hosts of one object.
func dependenciesOnPlaces(f *ir.Fragments) (found []Dependency) {
	if len(f.Listeners) > 0 {
		found = append(found, defaultPlaces)
	}
	for _, h := range f.Hosts {
		switch {
		case h.Closed == "":
		case hostname.IsWildcard(h.SNI):
			found = append(found, defaultPlaces)
		default:
			found = append(found, anyClosedHost, closedHostNamed(h.SNI))
		}
	}
	return found
}

func newPlaceIndex(objects map[ir.Origin]*ir.Fragments) *placeIndex {
	x := &placeIndex{groups: map[label]*hostGroup{}}
	position := 0
	for _, ref := range slices.SortedFunc(maps.Keys(objects), ir.Origin.Compare) {
		for _, l := range objects[ref].Listeners {
			if x.filters == nil && l.Chain != nil {
				x.filters = l.Chain.Filters
			}
		}
		for _, h := range objects[ref].Hosts {
			if h.Closed != "" {
				x.add(&closedHost{h, ref, position})
				position++
			}
		}
	}
	for _, g := range x.groups {
		g.byName = hostname.NewIndex(g.hosts, func(h *closedHost) string { return h.SNI })
	}
	return x
}

// add puts a host in the smallest group that its selector allows, because many selectors can share a label such as env=prod.
func (x *placeIndex) add(h *closedHost) {
	var chosen label
	for key, value := range h.Select {
		if value == "" { // A route without the label matches too.
			continue
		}
		if candidate := (label{key, value}); chosen == (label{}) || x.size(candidate) < x.size(chosen) {
			chosen = candidate
		}
	}
	if x.groups[chosen] == nil {
		x.groups[chosen] = &hostGroup{}
	}
	x.groups[chosen].hosts = append(x.groups[chosen].hosts, h)
}

func (x *placeIndex) size(l label) int {
	if g := x.groups[l]; g != nil {
		return len(g.hosts)
	}
	return 0
}

// closedHostOf returns the first closed host that would serve the route, or nil.
func (b *builder) closedHostOf(f *ir.RouteFragment) *closedHost {
	name := "*"
	if f.Hosts.Kind == ir.HostGlob {
		name = hostname.WithoutPort(f.Hosts.Value)
	}
	if hostname.IsWildcard(name) {
		b.reads = append(b.reads, defaultPlaces, anyClosedHost)
	} else {
		b.reads = append(b.reads, defaultPlaces, closedHostNamed(name))
	}
	first := b.places.groups[label{}].first(name, f.Labels)
	for key, value := range f.Labels {
		h := b.places.groups[label{key, value}].first(name, f.Labels)
		if h == nil {
			continue
		}
		if first == nil || h.position < first.position {
			first = h
		}
	}
	return first
}

// first returns the first host that overlaps the name and selects the labels, or nil. g may be nil.
func (g *hostGroup) first(name string, labels map[string]string) *closedHost {
	if g == nil {
		return nil
	}
	candidates := g.hosts
	if name != "*" {
		candidates = g.byName.Overlapping(name)
	}
	for _, h := range candidates {
		if h.selects(labels) {
			return h
		}
	}
	return nil
}

func (h *closedHost) selects(labels map[string]string) bool {
	for key, value := range h.Select {
		if labels[key] != value {
			return false
		}
	}
	return true
}
