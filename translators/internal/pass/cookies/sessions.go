// Package cookies names the cookies of session persistence, so that the routes of one host do not overwrite each other's.
package cookies

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// Sessions gives each backend of a host its own session cookie. Envoy's cookie holds one endpoint, so routes to different Services
// would overwrite each other's. The zero value is ready to use.
type Sessions struct {
	tables   ir.Rewriter[sessionTable]
	clusters []*ir.Cluster
	// active is set once a program had a cookie. Until then, searched has the route configurations of the last program.
	active   bool
	searched []*ir.RouteConfig
}

// sessionTable is the result for the routes of one virtual host.
type sessionTable struct {
	routes     []*ir.Route
	hasCookies bool
	// renamed lets the changed routes keep their pointers.
	renamed map[*ir.Route]*ir.Route
}

// cookieScope is equal for the routes of a virtual host that write the same cookie. It includes the namespace that configures the
// cookie, so that one tenant cannot rename another's.
type cookieScope struct{ name, path, host, namespace string }

// cookieUsers describes the groups of one cookieScope. The result of backendsOf identifies a group.
type cookieUsers struct {
	owner string
	// groups has the groups of each backend ID.
	groups map[string][]string
}

// Separate returns the program with the conflicting cookies renamed, and with the group of each cookie.
func (s *Sessions) Separate(p *ir.Program) *ir.Program {
	// Most gateways have no sessions, and a visit to every virtual host would add a sixth to each of their edits.
	if !s.active && !routecache.AddsRoute(s.searched, p.RouteConfigs, hasCookie) {
		s.searched = p.RouteConfigs
		return p
	}
	s.active, s.searched = true, nil
	clustersChanged := !slices.Equal(s.clusters, p.Clusters)
	s.clusters = p.Clusters
	shared := map[routecache.List]sessionTable{}
	return s.tables.Routes(p, func(t *ir.RouteTable[sessionTable]) {
		routes := t.Host.Routes
		backendsChanged := clustersChanged && t.State.hasCookies
		outdated := t.Changed || backendsChanged
		if !outdated || len(routes) == 0 {
			return
		}
		key := routecache.ListOf(routes)
		if shared[key].routes == nil {
			shared[key] = s.separate(routes, t.State)
		}
		t.State = shared[key]
		t.Routes = t.State.routes
	})
}

func hasCookie(r *ir.Route) bool { return slices.ContainsFunc(r.Features, isSeparableCookie) }

// separate names the cookies of one virtual host.
func (s *Sessions) separate(routes []*ir.Route, last sessionTable) sessionTable {
	users := s.usersOfCookies(routes)
	if len(users) == 0 {
		return sessionTable{routes: routes}
	}
	next := sessionTable{routes: slices.Clone(routes), hasCookies: true, renamed: map[*ir.Route]*ir.Route{}}
	for i, r := range routes {
		at := slices.IndexFunc(r.Features, isSeparableCookie)
		if at < 0 || r.Forward == nil {
			continue
		}
		session := s.sessionInGroup(r, r.Features[at].SessionPersistence, users[scopeOfCookie(r, r.Features[at])])
		renamed := last.renamed[r]
		if renamed == nil || !reflect.DeepEqual(renamed.Features[at].SessionPersistence, session) {
			renamed = withSession(r, at, session)
		}
		next.routes[i] = renamed
		next.renamed[r] = renamed
	}
	return next
}

// usersOfCookies makes the group of the last route the owner, so that a new route for /api does not end the sessions of /.
func (s *Sessions) usersOfCookies(routes []*ir.Route) map[cookieScope]*cookieUsers {
	users := map[cookieScope]*cookieUsers{}
	for _, r := range slices.Backward(routes) {
		at := slices.IndexFunc(r.Features, isSeparableCookie)
		if at < 0 || r.Forward == nil {
			continue
		}
		scope := scopeOfCookie(r, r.Features[at])
		group := s.backendsOf(r.Forward)
		if users[scope] == nil {
			users[scope] = &cookieUsers{owner: group, groups: map[string][]string{}}
		}
		groups := users[scope].groups
		for _, target := range r.Forward.Clusters {
			_, id := s.identify(target.Cluster)
			if !slices.Contains(groups[id], group) {
				groups[id] = append(groups[id], group)
			}
		}
	}
	return users
}

// sessionInGroup returns the settings of a route with the pod cookie for its new sessions.
func (s *Sessions) sessionInGroup(r *ir.Route, configured *ir.SessionPersistence, users *cookieUsers) *ir.SessionPersistence {
	session := *configured
	if group := s.backendsOf(r.Forward); group != users.owner {
		session.Cookie = withChecksum(configured.Cookie, group)
	}
	// The canary of a Mapping is another route, which a backend cookie cannot select.
	if cmp.Or(r.Origins...).Kind == "Mapping" {
		return &session
	}
	session.Group = &sessions.Group{Configured: configured.Cookie, Backends: map[string]sessions.Backend{}}
	for _, target := range r.Forward.Clusters {
		endpoints, id := s.identify(target.Cluster)
		b := sessions.Backend{ID: id, Shared: len(users.groups[id]) > 1, InOwner: slices.Contains(users.groups[id], users.owner)}
		for _, text := range slices.Compact([]string{endpoints, id}) { // id gives the name from before a standby or a hash.
			if name := withChecksum(configured.Cookie, text); name != session.Cookie {
				b.EarlierCookies = append(b.EarlierCookies, name)
			}
		}
		session.Group.Backends[target.Cluster] = b
	}
	return &session
}

func withChecksum(name, text string) string {
	return fmt.Sprintf("%s-%08x", name, crc32.ChecksumIEEE([]byte(text)))
}

// isSeparableCookie excludes the cookie of an Ingress annotation, which keeps the name that it has in ingress-nginx.
func isSeparableCookie(f *ir.Feature) bool {
	hasCookie := f != nil && f.SessionPersistence != nil && f.SessionPersistence.Cookie != ""
	return hasCookie && len(f.Origins) > 0 && f.Origins[0].Kind != "Ingress"
}

func scopeOfCookie(r *ir.Route, f *ir.Feature) cookieScope {
	session := f.SessionPersistence
	scope := cookieScope{name: session.Cookie, path: strings.TrimPrefix(session.Path, "/"), namespace: f.Origins[0].Namespace}
	for _, h := range r.Match.RequiredHosts() { // a wildcard Host has the routes of several names
		scope.host = h.Name
	}
	return scope
}

// backendsOf returns a text that is equal for routes that can share a cookie.
func (s *Sessions) backendsOf(f *ir.Forward) string {
	var names []string
	for _, target := range f.Clusters {
		names = append(names, target.Cluster)
	}
	if len(names) == 1 {
		endpoints, _ := s.identify(names[0])
		return endpoints
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// identify returns a text for the endpoints of a cluster, whose name changes with every setting. id does not change with a
// standby or a hash either.
func (s *Sessions) identify(cluster string) (endpoints, id string) {
	c := ir.Find(s.clusters, cluster)
	if c == nil {
		return cluster, cluster
	}
	address := fmt.Sprint(" ", c.Host, " ", c.Port)
	own, _ := c.SplitStandby()
	return sessions.WithoutDraining(c.EndpointSet) + address, strings.TrimSuffix(own.EndpointSet, sessions.AllZonesSuffix) + address
}

// withSession returns a copy of the route in which the feature at an index has other settings.
func withSession(r *ir.Route, at int, session *ir.SessionPersistence) *ir.Route {
	feature := *r.Features[at]
	feature.SessionPersistence = session
	out := *r
	out.Features = slices.Clone(r.Features)
	out.Features[at] = &feature
	return &out
}
