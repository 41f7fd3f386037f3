package envoy

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"
)

// Routes are encoded without the shared settings of their guards. This file adds them, each at the highest level where they are
// the most common: a virtual host has those of most of its routes, and a route configuration those of most of its virtual hosts.
// A lower level has only what differs.

const (
	fieldHostFilterConfig   protowire.Number = 15 // VirtualHost.typed_per_filter_config
	fieldConfigFilterConfig protowire.Number = 16 // RouteConfiguration.typed_per_filter_config
)

// listGuards summarizes the guards of a list of routes.
type listGuards struct {
	sets []*guardSet
	// common is the set of the most routes, or nil for none.
	common *guardSet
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
			counts[set.key]++
			if counts[set.key] == 1 {
				g.sets = append(g.sets, set)
			}
		}
	}
	most := unguarded
	for _, set := range g.sets {
		if counts[set.key] > most && set.inheritable(g.unlimited) {
			g.common, most = set, counts[set.key]
		}
	}
	// Probes and redirects often outnumber the backend routes of a host.
	for _, set := range g.sets {
		savesSpace := (counts[set.key]-1)*bodyLimitWeight > unguarded
		if g.common == nil && set.onlyBodyLimit && !g.unlimited && savesSpace {
			g.common = set
		}
	}
	allInherit := len(g.sets) == 1 && unguarded == 0 && len(g.common.limited) == 0
	g.uniform = len(g.sets) == 0 || allInherit
	l.guarded = g
	return g
}

// bodyLimitWeight is how many times as large the settings of a body limit are as those that cancel it.
const bodyLimitWeight = 4

// lacksBodyLimit reports whether route i is a backend route without a body limit.
func (l *routeList) lacksBodyLimit(i int) bool {
	return l.forwards(i) && !isProbe(l.src[i]) && !slices.ContainsFunc(l.src[i].Features, isBodyLimit)
}

// inheritable reports whether a level may have the set. unlimited is set if a backend route below that level has no body limit.
// Such a route could cancel an inherited limit, but Envoy would still apply it to requests that the AuthService moves to the route.
func (s *guardSet) inheritable(unlimited bool) bool { return !s.onlyBodyLimit || !unlimited }

// noGuards is the set of a route without features.
var noGuards = &guardSet{}

// unmarked replaces an inherited mark. Envoy applies the marks of all levels, even of those above one that disables markFilter.
const unmarked = "-"

// settingsOver returns the settings that turn the parent's guards into these. top is the set of the route configuration.
func (s *guardSet) settingsOver(parent, top *guardSet) map[string]*anypb.Any {
	settings := map[string]*anypb.Any{}
	for name, config := range s.shared {
		if inherited := parent.shared[name]; inherited == nil || !bytes.Equal(inherited.Value, config.Value) {
			settings[name] = config
		}
	}
	for name := range parent.shared {
		if s.shared[name] == nil {
			settings[name] = switchedOff(name)
		}
	}
	switch {
	case maps.Equal(s.marks, parent.marks):
	case len(s.marks) == 0:
		settings[markFilter] = switchedOff(markFilter)
	default:
		marks := map[string]string{}
		for _, above := range []*guardSet{parent, top} {
			for key := range above.marks {
				marks[key] = unmarked
			}
		}
		maps.Copy(marks, s.marks)
		settings[markFilter] = markSetting(marks)
	}
	return settings
}

// encodeSettings encodes a typed_per_filter_config field. It leaves out nil values.
func encodeSettings(field protowire.Number, settings map[string]*anypb.Any) []byte {
	var w encoding
	for _, name := range sortedKeys(settings) {
		if settings[name] != nil {
			w.packed(field, name, settings[name])
		}
	}
	return w.b
}

// hostLevel is the configuration of the virtual hosts whose routes inherit the same set.
type hostLevel struct {
	common, top *guardSet
	// suffixes holds what is appended to each route by the key of its set, and head what is appended to the virtual host.
	suffixes map[string][]byte
	head     []byte
}

// appendInheritingHosts appends the virtual hosts and the settings of a route configuration with guards or defaults, and fills its slots.
func (e *Emitter) appendInheritingHosts(value []byte, state *configState) []byte {
	tables, common := e.guardTables(state), commonGuards(state.hosts)
	// A setting of the route configuration enables its filter for all routes, so the virtual hosts that do not use it switch it off.
	top := &guardSet{marks: common.marks, shared: map[string]*anypb.Any{}}
	maps.Copy(top.shared, common.shared)
	for name := range tables {
		top.shared[name] = enabled()
	}
	levels := map[string]*hostLevel{}
	var routes []byte
	for _, h := range state.hosts {
		if h.head == nil {
			continue
		}
		set := cmp.Or(h.list.guards().common, noGuards)
		l := levels[set.key]
		if l == nil {
			l = &hostLevel{common: set, top: top, suffixes: map[string][]byte{}}
			l.head = encodeSettings(fieldHostFilterConfig, set.settingsOver(top, top))
			levels[set.key] = l
		}
		uniform := h.list.guards().uniform && h.list.defaults == nil
		size := h.size()
		if !uniform {
			routes = l.appendRoutes(routes[:0], h.list)
			size = len(h.head) + len(routes) + len(h.list.defaults)
		}
		value = protowire.AppendVarint(protowire.AppendTag(value, fieldVirtualHosts, protowire.BytesType), uint64(size+len(l.head)))
		value = append(value, h.head...)
		if uniform {
			value = h.list.appendTo(value)
		} else {
			value = append(value, routes...)
			value = append(value, h.list.defaults...)
		}
		value = append(value, l.head...)
	}
	settings := top.settingsOver(noGuards, noGuards)
	maps.Copy(settings, tables)
	return append(value, encodeSettings(fieldConfigFilterConfig, settings)...)
}

// commonGuards returns the set that the routes of most virtual hosts inherit. An unguarded request must cancel inherited settings, so
// a set of only one virtual host among several stays there.
func commonGuards(hosts []*cachedHost) *guardSet {
	common, most, counts := noGuards, min(len(hosts)-1, 1), map[string]int{}
	unlimited := slices.ContainsFunc(hosts, func(h *cachedHost) bool { return h.list.guards().unlimited })
	for _, h := range hosts {
		set := cmp.Or(h.list.guards().common, noGuards)
		counts[set.key]++
		if counts[set.key] > most && set.inheritable(unlimited) {
			common, most = set, counts[set.key]
		}
	}
	return common
}

// guardTables updates the slots of a route configuration. It returns the settings in which marks select a guard, by filter name.
func (e *Emitter) guardTables(state *configState) map[string]*anypb.Any {
	var content slotContent
	ranges, seen := map[string]*configv3.Principal{}, map[string]bool{}
	for _, h := range state.hosts {
		for _, set := range h.list.guards().sets {
			if seen[set.key] {
				continue
			}
			seen[set.key] = true
			content.add(set.entries)
			for _, x := range set.ranges {
				ranges[x.id] = x.clients
			}
		}
	}
	state.slots = content.encode(state.slots)
	tables := map[string]*anypb.Any{}
	for name, id := range dynamicSlots {
		if x := state.slots[id]; x != nil {
			tables[name] = x.tableSetting(e.older(featureChainMinor))
		}
	}
	if len(ranges) > 0 {
		tables[rangesFilter] = e.rangeTable(ranges)
	}
	return tables
}

// routeSuffix returns the fields that a route with the set does not inherit. Envoy never inherits metadata.
func (l *hostLevel) routeSuffix(set *guardSet) []byte {
	if suffix, cached := l.suffixes[set.key]; cached {
		return suffix
	}
	settings := set.settingsOver(l.common, l.top)
	for name := range set.own { // The route's own body limit replaces an inherited limit, and must not be switched off.
		delete(settings, name)
	}
	w := encoding{b: encodeSettings(fieldRouteFilterConfig, settings)}
	if m := routeMetadata(limitedMetadata, set.limited); m != nil {
		w.trusted(fieldRouteMetadata, m)
	}
	l.suffixes[set.key] = w.b
	return w.b
}

// appendRoutes appends the routes of a list, each with what it does not inherit.
func (l *hostLevel) appendRoutes(b []byte, list *routeList) []byte {
	for index, p := range list.encoded {
		for i, rest := 0, list.framedRoute(index); len(rest) > 0; i++ {
			set := noGuards
			if p.guards != nil && p.guards[i] != nil {
				set = p.guards[i]
			}
			suffix := l.routeSuffix(set)
			_, _, n := protowire.ConsumeField(rest)
			route := fieldValue(rest[:n])
			b = protowire.AppendVarint(protowire.AppendTag(b, fieldRoutes, protowire.BytesType), uint64(len(route)+len(suffix)))
			b, rest = append(append(b, route...), suffix...), rest[n:]
		}
	}
	return b
}

// rangeTable encodes the long address lists of a route configuration. Each applies to the routes that list it in their mark.
func (e *Emitter) rangeTable(ranges map[string]*configv3.Principal) *anypb.Any {
	var denied []*configv3.Principal
	named := map[string]*configv3.Principal{}
	for _, id := range sortedKeys(ranges) {
		condition := allOf([]*configv3.Principal{hasPassed(id), not(ranges[id])})
		denied, named[addressPolicy(id)] = append(denied, condition), condition
	}
	if e.attribution {
		return denyEach(named)
	}
	return packValid(&rbacv3.RBACPerRoute{Rbac: allowOnly(not(anyOf(denied)))})
}
