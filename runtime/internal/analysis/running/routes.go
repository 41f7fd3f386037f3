package running

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// chanceryPrefix starts the names of Chancery's own filters. They are disabled until a setting enables them.
const chanceryPrefix = "chancery."

// table is a route configuration.
type table struct {
	name string
	// body lacks the virtual hosts and the settings of filters.
	body  object
	hosts map[string]*host
}

// tableID includes the ECDS resources of the slots, because chains with different slots can share a route configuration.
type tableID struct{ name, slots string }

// host is a virtual host.
type host struct {
	// body lacks the fields that the routes have inherited.
	body   object
	routes []*route
}

type route struct {
	name string
	// nth is the number of earlier routes in the virtual host that have the same name.
	nth int
	// body lacks the settings of filters.
	body     object
	settings settings
}

// settings are those of filters, by the filter's name.
type settings map[string]*setting

// setting is an Any. The routes that share a setting have the same pointer, so that it is compared once.
type setting struct{ value any }

func (c *Config) tableNamed(name string, slots map[string]string) *table {
	id := tableID{name, encode(slots)}
	if c.tables[id] != nil {
		return c.tables[id]
	}
	resource := c.resource(ir.TypeRouteConfig, name)
	t := &table{name: name, body: without(resource, "virtualHosts", "typedPerFilterConfig"), hosts: map[string]*host{}}
	c.tables[id] = t
	g, shared := c.newGuards(objectAt(resource, "typedPerFilterConfig"), slots)
	top := g.inherit(nil, shared)
	for _, value := range listAt(resource, "virtualHosts") {
		h := newHost(objectAt(value), top, g)
		for _, domain := range listAt(value, "domains") {
			t.hosts[textAt(domain)] = h
		}
	}
	return t
}

// hostFor returns the routes that can serve a domain, or nil. The domains "a.test." and "a.test:*" can get a virtual host only to
// reject the paths that are guarded on "a.test". Without it, the routes for all hosts serve them.
func (t *table) hostFor(domain string) *host {
	name, isForPorts := strings.CutSuffix(domain, ":*")
	isOtherSpelling := strings.HasSuffix(name, ".") || (isForPorts && t.hosts[name] != nil)
	own := t.hosts[domain]
	switch {
	case own != nil && isForPorts:
		return own.without(func(condition any) bool { return textAt(condition, "stringMatch", "exact") == name })
	case own == nil && isOtherSpelling && t.hosts["*"] != nil:
		return t.hosts["*"].without(func(any) bool { return true })
	}
	return own
}

// without returns a copy that lacks the routes which require a Host header with a selected condition.
func (h *host) without(isSelected func(condition any) bool) *host {
	excludes := func(header any) bool {
		return textAt(header, "name") == ir.HostHeader && valueAt(header, "invertMatch") == nil && isSelected(header)
	}
	routes := slices.DeleteFunc(slices.Clone(h.routes), func(r *route) bool {
		return slices.ContainsFunc(listAt(r.body, "match", "headers"), excludes)
	})
	return &host{body: h.body, routes: routes}
}

// isPartOf reports whether the route has the path and all conditions of another.
func (r *route) isPartOf(whole *route) bool {
	own := objectAt(r.body, "match")
	for key, value := range objectAt(whole.body, "match") {
		conditions := listAt(value)
		if conditions == nil && !reflect.DeepEqual(value, own[key]) {
			return false
		}
		for _, condition := range conditions {
			if !slices.ContainsFunc(listAt(own, key), func(other any) bool { return reflect.DeepEqual(condition, other) }) {
				return false
			}
		}
	}
	return true
}

// hoistedHeaders are lists that the compiler moves to a virtual host if all its backend routes agree, like the retry policy.
var hoistedHeaders = []string{"requestHeadersToAdd", "requestHeadersToRemove"}

func newHost(value object, top settings, g *guards) *host {
	h := &host{body: without(value, slices.Concat(hoistedHeaders, []string{"name", "domains", "routes", "typedPerFilterConfig", "retryPolicy"})...)}
	inherited := g.inherit(top, objectAt(value, "typedPerFilterConfig"))
	seen := map[string]int{}
	for _, element := range listAt(value, "routes") {
		r := &route{name: textAt(element, "name"), body: without(objectAt(element), "typedPerFilterConfig")}
		r.nth = seen[r.name]
		seen[r.name]++
		r.inheritForwarding(value)
		r.settings = g.inherit(inherited, objectAt(element, "typedPerFilterConfig"))
		g.resolveMarks(r)
		if metadata := r.body["metadata"]; metadata != nil {
			r.body["metadata"] = g.config.withoutIDs(metadata)
		}
		h.routes = append(h.routes, r)
	}
	return h
}

func (r *route) inheritForwarding(virtualHost object) {
	forward := objectAt(r.body, "route")
	if forward == nil {
		return
	}
	own, isSet := forward["retryPolicy"].(object)
	switch {
	case isSet && len(own) == 0: // This only cancels the virtual host's, whose presence depends on the other routes.
		r.body["route"] = without(forward, "retryPolicy")
	case !isSet && virtualHost["retryPolicy"] != nil:
		forward = maps.Clone(forward)
		forward["retryPolicy"] = virtualHost["retryPolicy"]
		r.body["route"] = forward
	}
	for _, key := range hoistedHeaders {
		if headers := listAt(virtualHost, key); headers != nil {
			r.body[key] = slices.Concat(listAt(r.body, key), headers)
		}
	}
}

// inherit returns the settings of a level, given those of the level above and its own typedPerFilterConfig.
func (g *guards) inherit(above settings, own object) settings {
	out := settings{}
	maps.Copy(out, above)
	for _, name := range slices.Sorted(maps.Keys(own)) {
		value := own[name]
		switch {
		case above[name] != nil && cancels(name, value):
			delete(out, name)
		case name == marksFilter:
			out[name] = &setting{value}
		case strings.HasPrefix(name, featurePrefix): // The name of a filter in the route's own chain has an ID.
			name = g.config.textWithoutIDs(name)
			for out[name] != nil {
				name += "+"
			}
			out[name] = g.newSetting(value)
		default:
			out[name] = g.newSetting(value)
		}
	}
	return out
}

// cancels reports whether a setting has the same effect as inheriting none.
func cancels(filter string, value any) bool {
	if filter == checkFilter {
		return valueAt(value, "rbac") == nil
	}
	return strings.HasPrefix(filter, chanceryPrefix) && valueAt(value, "disabled") == true
}
