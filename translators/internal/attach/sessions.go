package attach

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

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
	renamed map[renamedCookie]*ir.Route
}

type renamedCookie struct {
	route *ir.Route
	name  string
}

// cookieScope is equal for the routes of a virtual host that write the same cookie. It includes the namespace that configures the
// cookie, so that one tenant cannot rename another's.
type cookieScope struct{ name, path, host, namespace string }

// Separate returns the program with the conflicting cookies renamed.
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

// addsCookie reports whether a route of now has a separable cookie. No route of before has one.
func addsCookie(before, now []*ir.RouteConfig) bool {
	hasCookie := func(r *ir.Route) bool { return slices.ContainsFunc(r.Features, isSeparableCookie) }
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
	owners := map[cookieScope]string{}
	for i, r := range slices.Backward(routes) {
		at := slices.IndexFunc(r.Features, isSeparableCookie)
		if at < 0 || r.Forward == nil {
			continue
		}
		next.hasCookies = true
		scope, backends := scopeOfCookie(r, r.Features[at]), s.backendsOf(r.Forward)
		if owners[scope] == "" {
			owners[scope] = backends
		}
		if owners[scope] == backends {
			continue
		}
		if next.renamed == nil {
			next.routes, next.renamed = slices.Clone(routes), map[renamedCookie]*ir.Route{}
		}
		key := renamedCookie{r, fmt.Sprintf("%s-%08x", scope.name, crc32.ChecksumIEEE([]byte(backends)))}
		renamed := last.renamed[key]
		if renamed == nil {
			renamed = withCookieName(r, at, key.name)
		}
		next.routes[i], next.renamed[key] = renamed, renamed
	}
	return next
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
		// A cluster's name changes with its settings, and its endpoints do not.
		if c := ir.Find(s.clusters, names[0]); c != nil {
			return fmt.Sprint(c.EndpointSet, " ", c.Host, " ", c.Port)
		}
	}
	// With several backends, a second cookie refers to a cluster by its name.
	slices.Sort(names)
	return strings.Join(names, " ")
}

// withCookieName returns a copy of the route in which the feature at an index has another cookie.
func withCookieName(r *ir.Route, at int, name string) *ir.Route {
	feature := *r.Features[at]
	feature.SessionPersistence = new(*feature.SessionPersistence)
	feature.SessionPersistence.Cookie = name
	out := *r
	out.Features = slices.Clone(r.Features)
	out.Features[at] = &feature
	return &out
}
