package envoy

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Routes are encoded without the shared settings of their guards. This file adds them, each at the highest level where they are
// the most common: a virtual host has those of most of its routes, and a route configuration those of most of its virtual hosts.
// A lower level has only what differs.

// listGuards summarizes the guards of a list of routes.
type listGuards struct {
	sets []*guards.Set
	// common is the set of the most routes, or nil for none.
	common *guards.Set
	// uniform means that the routes inherit everything.
	uniform bool
	// unlimited is set if a backend route has no body limit.
	unlimited bool
}

func (l *routeList) guards() *listGuards {
	if l.guarded != nil {
		return l.guarded
	}
	g, counts, unguarded := &listGuards{}, map[string]int{}, 0
	for i, p := range l.encoded {
		g.unlimited = g.unlimited || l.lacksBodyLimit(i)
		if p.guards == nil {
			unguarded++
		}
		for _, set := range p.guards {
			if set == nil {
				unguarded++
				continue
			}
			counts[set.Key]++
			if counts[set.Key] == 1 {
				g.sets = append(g.sets, set)
			}
		}
	}
	most := unguarded
	for _, set := range g.sets {
		if counts[set.Key] > most && set.Inheritable(g.unlimited) {
			g.common, most = set, counts[set.Key]
		}
	}
	// Probes and redirects often outnumber the backend routes of a host.
	for _, set := range g.sets {
		savesSpace := (counts[set.Key]-1)*bodyLimitWeight > unguarded
		if g.common == nil && set.OnlyBodyLimit && !g.unlimited && savesSpace {
			g.common = set
		}
	}
	allInherit := len(g.sets) == 1 && unguarded == 0 && len(g.common.Limited) == 0
	g.uniform = len(g.sets) == 0 || allInherit
	l.guarded = g
	return g
}

// bodyLimitWeight is how many times as large the settings of a body limit are as those that cancel it.
const bodyLimitWeight = 4

// lacksBodyLimit reports whether route i is a backend route without a body limit.
func (l *routeList) lacksBodyLimit(i int) bool {
	return l.forwards(i) && !l.src[i].IsBuiltIn() && !slices.ContainsFunc(l.src[i].Features, isBodyLimit)
}

// appendInheritingHosts appends the virtual hosts and the settings of a route configuration with guards or defaults, and fills its slots.
func (e *Emitter) appendInheritingHosts(value []byte, state *configState) []byte {
	var sets []*guards.Set
	for _, h := range state.hosts {
		sets = append(sets, h.list.guards().sets...)
	}
	config := guards.NewConfigLevel(guards.ConfigOptions{
		Sets: sets, Common: commonGuards(state.hosts), Previous: state.slots, Older: e.older(guards.FeatureChainMinor), Attribution: e.attribution,
	})
	state.slots = config.Slots
	inherited := config.InheritedHash()
	var routes []byte
	for _, h := range state.hosts {
		if h.head == nil {
			continue
		}
		start, inputs := len(value), assemblyInputs{h.list.revision, inherited}
		common := cmp.Or(h.list.guards().common, guards.None)
		switch {
		case h.assembledFrom == inputs:
			value = append(value, h.assembled...)
		case h.list.guards().uniform && h.list.defaults == nil:
			suffix := config.Host(common).Suffix
			value = h.appendHead(value, h.list.size()+len(suffix))
			value = h.list.appendTo(value)
			value = append(value, suffix...)
		default:
			level := config.Host(common)
			routes = appendRoutes(routes[:0], h.list, level)
			value = h.appendHead(value, len(routes)+len(h.list.defaults)+len(level.Suffix))
			value = append(value, routes...)
			value = append(value, h.list.defaults...)
			value = append(value, level.Suffix...)
		}
		// Point into the newest buffer, so that the older one can be freed.
		h.assembled, h.assembledFrom = value[start:], inputs
	}
	return append(value, config.Suffix()...)
}

// assemblyInputs identifies the routes of a virtual host, and the settings that it inherits from its route configuration.
type assemblyInputs struct{ revision, inherited uint64 }

// commonGuards returns the set that the routes of most virtual hosts inherit. An unguarded request must cancel inherited settings, so
// a set of only one virtual host among several stays there.
func commonGuards(hosts []*cachedHost) *guards.Set {
	common, most, counts := guards.None, min(len(hosts)-1, 1), map[string]int{}
	unlimited := slices.ContainsFunc(hosts, func(h *cachedHost) bool { return h.list.guards().unlimited })
	for _, h := range hosts {
		set := cmp.Or(h.list.guards().common, guards.None)
		counts[set.Key]++
		if counts[set.Key] > most && set.Inheritable(unlimited) {
			common, most = set, counts[set.Key]
		}
	}
	return common
}

// appendRoutes appends the routes of a list, each with what it does not inherit.
func appendRoutes(b []byte, list *routeList, l *guards.HostLevel) []byte {
	for index, p := range list.encoded {
		for i, rest := 0, list.framedRoute(index); len(rest) > 0; i++ {
			set := guards.None
			if p.guards != nil && p.guards[i] != nil {
				set = p.guards[i]
			}
			suffix := l.RouteSuffix(set)
			_, _, n := protowire.ConsumeField(rest)
			route := wire.FieldValue(rest[:n])
			b = protowire.AppendVarint(protowire.AppendTag(b, wire.FieldRoutes, protowire.BytesType), uint64(len(route)+len(suffix)))
			b, rest = append(append(b, route...), suffix...), rest[n:]
		}
	}
	return b
}

func isBodyLimit(x *ir.Feature) bool { return x.BodyLimit != nil }
