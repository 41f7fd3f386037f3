package attach

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/sessions"
	"github.com/chancery-gateway/chancery/translators/ir"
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
type cookieScope struct {
	name, path, host, namespace string
	// keepsName is set for the cookie of an Ingress annotation, which has the same name as in ingress-nginx.
	keepsName bool
}

// groupKey identifies a sessions.Group.
type groupKey struct {
	scope    cookieScope
	backends string
}

// Separate returns the program with the conflicting cookies renamed, and with the group of each cookie.
func (s *Sessions) Separate(p *ir.Program) *ir.Program {
	// Most gateways have no sessions, and a visit to every virtual host would add a sixth to each of their edits.
	if !s.active && !addsCookie(s.searched, p.RouteConfigs) {
		s.searched = p.RouteConfigs
		return p
	}
	s.active, s.searched = true, nil
	clustersChanged := !slices.Equal(s.clusters, p.Clusters)
	s.clusters = p.Clusters
	shared := map[listKey]sessionTable{}
	return s.tables.Routes(p, func(t *ir.RouteTable[sessionTable]) {
		routes := t.Host.Routes
		backendsChanged := clustersChanged && t.State.hasCookies
		outdated := t.Changed || backendsChanged
		if !outdated || len(routes) == 0 {
			return
		}
		key := listKey{first: &routes[0], length: len(routes)}
		if shared[key].routes == nil {
			shared[key] = s.separate(routes, t.State)
		}
		t.State = shared[key]
		t.Routes = t.State.routes
	})
}

// addsCookie reports whether a route of now has a session cookie. No route of before has one.
func addsCookie(before, now []*ir.RouteConfig) bool {
	hasCookie := func(r *ir.Route) bool { return slices.ContainsFunc(r.Features, isSessionCookie) }
	searched := map[listKey]bool{}
	for _, host := range ir.HostChanges(before, now) {
		if host == nil || len(host.Routes) == 0 {
			continue
		}
		key := listKey{first: &host.Routes[0], length: len(host.Routes)}
		if !searched[key] && slices.ContainsFunc(host.Routes, hasCookie) {
			return true
		}
		searched[key] = true
	}
	return false
}

// separate leaves the configured name to the backend of the last route, so that a new route for /api does not end the sessions of /.
func (s *Sessions) separate(routes []*ir.Route, last sessionTable) sessionTable {
	next := sessionTable{routes: routes}
	owners := map[cookieScope]*sessions.Group{}
	groups := map[groupKey]*sessions.Group{}
	for i, r := range slices.Backward(routes) {
		at := slices.IndexFunc(r.Features, isSessionCookie)
		if at < 0 || r.Forward == nil {
			continue
		}
		if !next.hasCookies {
			next = sessionTable{routes: slices.Clone(routes), hasCookies: true, renamed: map[*ir.Route]*ir.Route{}}
		}
		key := groupKey{scopeOfCookie(r, r.Features[at]), s.backendsOf(r.Forward)}
		isLast := groups[key] == nil
		if isLast {
			groups[key] = newGroup(key, r, owners[key.scope] == nil)
		}
		group := s.withBackends(*groups[key], r.Forward, owners[key.scope])
		if !isLast {
			group.RouteName = nameByMatch(key.scope.name, &r.Match)
		}
		owners[key.scope] = cmp.Or(owners[key.scope], group)
		session := sessionInGroup(r, r.Features[at].SessionPersistence, group)
		renamed := last.renamed[r]
		if renamed == nil || !reflect.DeepEqual(renamed.Features[at].SessionPersistence, session) {
			renamed = withSession(r, at, session)
		}
		next.routes[i] = renamed
		next.renamed[r] = renamed
	}
	return next
}

// newGroup names a group after the match of its last route, which a rollout does not change. The owner keeps the configured name.
func newGroup(key groupKey, last *ir.Route, isOwner bool) *sessions.Group {
	name := key.scope.name
	byMatch := nameByMatch(name, &last.Match)
	switch {
	case key.scope.keepsName:
		return &sessions.Group{Name: byMatch, WeightedCookie: name, FormerCookie: name}
	case isOwner:
		return &sessions.Group{Name: name, WeightedCookie: name, FormerCookie: name}
	}
	return &sessions.Group{Name: byMatch, WeightedCookie: byMatch, FormerCookie: withChecksum(name, key.backends)}
}

// withBackends adds the backends of one route, because the routes of a group can have different clusters for one Service.
// owner is nil for the last route of a scope.
func (s *Sessions) withBackends(group sessions.Group, f *ir.Forward, owner *sessions.Group) *sessions.Group {
	group.Backends = map[string]sessions.Backend{}
	for _, target := range f.Clusters {
		endpoints, id := s.identify(target.Cluster)
		b := sessions.Backend{ID: id}
		if owner != nil && owner.WeightedCookie != group.WeightedCookie {
			b.Cookie = withChecksum(owner.Name, id)
			b.FormerCookie = withChecksum(owner.Name, endpoints)
			for _, other := range owner.Backends {
				if other.ID == id {
					b.SharedCookie = owner.Name
				}
			}
		}
		group.Backends[target.Cluster] = b
	}
	return &group
}

// sessionInGroup returns the settings of a route with the pod cookie for its new sessions.
func sessionInGroup(r *ir.Route, configured *ir.SessionPersistence, group *sessions.Group) *ir.SessionPersistence {
	session := *configured
	// The canary of a Mapping is another route, which a backend cookie cannot select.
	if cmp.Or(r.Origins...).Kind == "Mapping" {
		session.Cookie = group.FormerCookie
		return &session
	}
	session.Group = group
	session.Cookie = group.WeightedCookie
	if targets := r.Forward.Clusters; len(targets) == 1 {
		session.Cookie = cmp.Or(group.Backends[targets[0].Cluster].Cookie, session.Cookie)
	}
	return &session
}

func nameByMatch(name string, m *ir.Match) string {
	text := fmt.Sprint(m.PathKind, m.Path)
	for _, condition := range slices.Concat(m.Headers, m.Query) {
		text += " " + condition.Name + "=" + condition.Value
	}
	return withChecksum(name, text)
}

func withChecksum(name, text string) string {
	return fmt.Sprintf("%s-%08x", name, crc32.ChecksumIEEE([]byte(text)))
}

func isSessionCookie(f *ir.Feature) bool {
	return f != nil && f.SessionPersistence != nil && f.SessionPersistence.Cookie != "" && len(f.Origins) > 0
}

func scopeOfCookie(r *ir.Route, f *ir.Feature) cookieScope {
	session := f.SessionPersistence
	scope := cookieScope{name: session.Cookie, path: strings.TrimPrefix(session.Path, "/"), namespace: f.Origins[0].Namespace}
	scope.keepsName = f.Origins[0].Kind == "Ingress"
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
