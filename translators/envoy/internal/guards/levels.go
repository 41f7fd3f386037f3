package guards

import (
	"bytes"
	"maps"
	"slices"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

const (
	fieldHostFilterConfig   protowire.Number = 15 // VirtualHost.typed_per_filter_config
	fieldConfigFilterConfig protowire.Number = 16 // RouteConfiguration.typed_per_filter_config
)

// Inheritable reports whether a level may have the set. unlimited is set if a backend route below that level has no body limit.
// Such a route could cancel an inherited limit, but Envoy would still apply it to requests that the AuthService moves to the route.
func (s *Set) Inheritable(unlimited bool) bool { return !s.OnlyBodyLimit || !unlimited }

// None is the set of a route without features.
var None = &Set{}

// unmarked replaces an inherited mark. Envoy applies the marks of all levels, even of those above one that disables MarkFilter.
const unmarked = "-"

// settingsOver returns the settings that turn the parent's guards into these. top is the set of the route configuration.
func (s *Set) settingsOver(parent, top *Set) map[string]*anypb.Any {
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
		settings[MarkFilter] = switchedOff(MarkFilter)
	default:
		marks := map[string]string{}
		for _, above := range []*Set{parent, top} {
			for key := range above.marks {
				marks[key] = unmarked
			}
		}
		maps.Copy(marks, s.marks)
		settings[MarkFilter] = markSetting(marks)
	}
	return settings
}

// encodeSettings encodes a typed_per_filter_config field. It leaves out nil values.
func encodeSettings(field protowire.Number, settings map[string]*anypb.Any) []byte {
	var w encode.Writer
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if settings[name] != nil {
			w.Packed(field, name, settings[name])
		}
	}
	return w.Buffer
}

// configLevel is the configuration of the guards in one route configuration.
type configLevel struct {
	// Slots are those that the routes use.
	Slots SlotSet
	// top is what virtual hosts inherit, and tables has the settings in which marks select a guard.
	top    *Set
	tables map[string]*anypb.Any
	hosts  map[string]*HostLevel
	// inherited has the settings of top.
	inherited map[string]*anypb.Any
}

// ConfigOptions are the inputs of a configLevel.
type ConfigOptions struct {
	// Sets has the sets of all routes, and common is the one that virtual hosts inherit.
	Sets   []*Set
	Common *Set
	// Previous are the slots of the route configuration's last version.
	Previous SlotSet
	// Older is set for an Envoy before 1.40, and attribution if rejections must name their guard.
	Older, Attribution bool
}

// NewConfigLevel fills the slots of a route configuration.
func NewConfigLevel(o ConfigOptions) *configLevel {
	c := &configLevel{tables: map[string]*anypb.Any{}, hosts: map[string]*HostLevel{}}
	c.fillTables(o)
	// A setting of the route configuration enables its filter for all routes, so the virtual hosts that do not use it switch it off.
	c.top = &Set{marks: o.Common.marks, shared: map[string]*anypb.Any{}}
	maps.Copy(c.top.shared, o.Common.shared)
	for name := range c.tables {
		c.top.shared[name] = enabled()
	}
	c.inherited = c.top.settingsOver(None, None)
	return c
}

func (c *configLevel) fillTables(o ConfigOptions) {
	var content SlotContent
	ranges, seen := map[string]*configv3.Principal{}, map[string]bool{}
	for _, set := range o.Sets {
		if seen[set.Key] {
			continue
		}
		seen[set.Key] = true
		content.Add(set)
		for _, x := range set.ranges {
			ranges[x.ID] = x.clients
		}
	}
	c.Slots = content.Encode(o.Previous)
	for name, id := range DynamicSlots {
		if x := c.Slots[id]; x != nil {
			c.tables[name] = x.tableSetting(o.Older)
		}
	}
	if len(ranges) > 0 {
		c.tables[rangesFilter] = rangeTable(ranges, o.Attribution)
	}
}

// Suffix returns the fields to append to the route configuration.
func (c *configLevel) Suffix() []byte {
	settings := maps.Clone(c.inherited)
	maps.Copy(settings, c.tables)
	return encodeSettings(fieldConfigFilterConfig, settings)
}

// InheritedHash identifies the settings that virtual hosts inherit. While it stays the same, so do the results of Host.
// It omits the tables, which an edit of any guard changes.
func (c *configLevel) InheritedHash() uint64 {
	return wire.Hash(encodeSettings(fieldConfigFilterConfig, c.inherited))
}

// Host returns the level of a virtual host whose routes inherit the set.
func (c *configLevel) Host(set *Set) *HostLevel {
	l := c.hosts[set.Key]
	if l == nil {
		l = &HostLevel{common: set, top: c.top, suffixes: map[string][]byte{}}
		l.Suffix = encodeSettings(fieldHostFilterConfig, set.settingsOver(c.top, c.top))
		c.hosts[set.Key] = l
	}
	return l
}

// HostLevel is the configuration of the virtual hosts whose routes inherit the same set.
type HostLevel struct {
	// Suffix has the fields to append to the virtual host.
	Suffix      []byte
	common, top *Set
	// suffixes caches RouteSuffix by the key of the set.
	suffixes map[string][]byte
}

// RouteSuffix returns the fields that a route with the set does not inherit. Envoy never inherits metadata.
func (l *HostLevel) RouteSuffix(set *Set) []byte {
	if suffix, cached := l.suffixes[set.Key]; cached {
		return suffix
	}
	settings := set.settingsOver(l.common, l.top)
	for name := range set.Own { // The route's own body limit replaces an inherited limit, and must not be switched off.
		delete(settings, name)
	}
	w := encode.Writer{Buffer: encodeSettings(encode.FieldRouteFilterConfig, settings)}
	if m := build.RouteMetadata(limitedMetadata, set.Limited); m != nil {
		w.Trusted(encode.FieldRouteMetadata, m)
	}
	l.suffixes[set.Key] = w.Buffer
	return w.Buffer
}

// rangeTable encodes the long address lists of a route configuration. Each applies to the routes that list it in their mark.
func rangeTable(ranges map[string]*configv3.Principal, attribution bool) *anypb.Any {
	var denied []*configv3.Principal
	named := map[string]*configv3.Principal{}
	for _, id := range slices.Sorted(maps.Keys(ranges)) {
		condition := build.AllOf([]*configv3.Principal{hasPassed(id), build.Not(ranges[id])})
		denied, named[addressPolicy(id)] = append(denied, condition), condition
	}
	if attribution {
		return denyEach(named)
	}
	return build.Pack(&rbacv3.RBACPerRoute{Rbac: build.AllowOnly(build.Not(build.AnyOf(denied)))})
}
