package access

import (
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// searchCache holds the results of Tables.Unguarded, so that an edit repeats only the searches on its own host names.
type searchCache struct {
	areas   map[string]*ruleTable // by content
	tables  map[tableName]*versionedRules
	results map[searchKey]searchResult
}

func newSearchCache(results int) searchCache {
	return searchCache{map[string]*ruleTable{}, map[tableName]*versionedRules{}, make(map[searchKey]searchResult, results)}
}

// searchKey has all inputs of the search for a request of an area's rule that reaches a route.
type searchKey struct {
	wanted *rule // It belongs to one area, so it also identifies the rules before it.
	scope  string
	route  *ir.Route
	routes *routesVersion
}

// searchResult has an example request. It is zero if no request reaches the route.
type searchResult struct {
	closing            *closing
	method, host, path string
}

// Inherit makes x reuse the results of the tables of an earlier program, which may be nil. Call it before Unguarded.
func (x *Tables) Inherit(previous *Tables) {
	if previous != nil {
		x.inherited, x.cache = previous.cache, newSearchCache(len(previous.cache.results))
	}
}

func (x *Tables) cached(k searchKey, search func() searchResult) searchResult {
	result, known := x.inherited.results[k]
	if !known {
		result, known = x.cache.results[k]
	}
	if !known {
		result = search()
	}
	x.cache.results[k] = result
	return result
}

// areaTable returns the same table for equal rules.
func (x *Tables) areaTable(rules []*rule) *ruleTable {
	var b strings.Builder
	for _, r := range rules {
		b.WriteString(strconv.FormatBool(r.total) + strconv.Itoa(len(r.key)) + " " + r.key)
	}
	content := b.String()
	t := x.cache.areas[content]
	if t == nil {
		t = x.inherited.areas[content]
		if t == nil {
			t = newRuleTable(rules)
		}
		x.cache.areas[content] = t
	}
	return t
}

// versionedRules are the rules of a virtual host, with a version of the routes that can match each host name.
type versionedRules struct {
	*ruleTable
	source       *ir.VirtualHost
	strippedPort string
	// whole stands for all routes, and shared for those that name no host. named has the others by hostKey.
	whole, shared *routesVersion
	named         map[string]*routesVersion
}

// routesVersion is a list of routes of one virtual host. Its pointer changes when these routes or the shared ones change.
type routesVersion struct{ routes []placedRoute }

type placedRoute struct {
	route *ir.Route
	// sharedBefore counts the earlier routes that name no host.
	sharedBefore int
}

// version returns the version of the routes that can match a hostKey. "" selects all routes.
func (v *versionedRules) version(host string) *routesVersion {
	if host == "" {
		return v.whole
	}
	if named := v.named[host]; named != nil {
		return named
	}
	return v.shared
}

// rulesOf returns the rules of a table. Unchanged host names keep their inherited versions.
func (x *Tables) rulesOf(t *table) *versionedRules {
	name := tableName{t.config.Name, t.host.Name}
	last := x.inherited.tables[name]
	v := last
	if last == nil || last.strippedPort != t.strippedPort() {
		v = newVersionedRules(t.host, t.strippedPort())
	} else if last.source != t.host {
		v = newVersionedRules(t.host, t.strippedPort())
		v.keepVersions(last)
	}
	x.cache.tables[name] = v
	return v
}

func newVersionedRules(host *ir.VirtualHost, strippedPort string) *versionedRules {
	v := &versionedRules{ruleTable: newRuleTable(rules(host, strippedPort, false)), source: host, strippedPort: strippedPort,
		whole: &routesVersion{}, shared: &routesVersion{}, named: map[string]*routesVersion{}}
	for _, r := range v.rules {
		list := v.shared
		if r.host != "" {
			if v.named[r.host] == nil {
				v.named[r.host] = &routesVersion{}
			}
			list = v.named[r.host]
		}
		for _, route := range r.routes {
			list.routes = append(list.routes, placedRoute{route, len(v.shared.routes)})
		}
	}
	return v
}

func (v *versionedRules) keepVersions(last *versionedRules) {
	if !slices.Equal(v.shared.routes, last.shared.routes) {
		return
	}
	v.shared = last.shared
	for host, now := range v.named {
		if was := last.named[host]; was != nil && slices.Equal(was.routes, now.routes) {
			v.named[host] = was
		}
	}
}
