package bypass

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A backend cannot tell which rule has sent a request. If a login on /account sets x-user, the backend trusts that header on / too.
// So the other routes of the host to the same Service remove the client's value.

// identityCache holds the results of ReserveIdentityHeaders.
type identityCache struct {
	tables   ir.Rewriter[identityTable]
	clusters []*ir.Cluster
	grants   *tenancy.Grants
	// active is set once a program had an identity header. Until then, searched has the route configurations of the last program.
	active   bool
	searched []*ir.RouteConfig
}

// identityTable is the result for the routes of one virtual host.
type identityTable struct {
	routes        []*ir.Route
	hasIdentities bool
	// replaced lets the changed routes keep their pointers.
	replaced map[*ir.Route]*ir.Route
}

// ReserveIdentityHeaders makes each route remove the identity headers that its Service gets from the host's other routes.
func (s *Stage) ReserveIdentityHeaders(p *ir.Program) *ir.Program {
	c := &s.identities
	if !c.active && !routecache.AddsRoute(c.searched, p.RouteConfigs, hasIdentityHeaders) {
		c.searched = p.RouteConfigs
		return p
	}
	inputsChanged := c.grants != s.policies.Grants || !slices.Equal(c.clusters, p.Clusters)
	c.active = true
	c.searched = nil
	c.clusters = p.Clusters
	c.grants = s.policies.Grants
	services := &serviceFinder{s.policies.Destinations(p)}
	shared := map[routecache.List]identityTable{}
	return c.tables.Routes(p, func(t *ir.RouteTable[identityTable]) {
		routes := t.Host.Routes
		mayHaveOtherResult := inputsChanged && t.State.hasIdentities
		outdated := t.Changed || mayHaveOtherResult
		if !outdated || len(routes) == 0 {
			return
		}
		key := routecache.ListOf(routes)
		if shared[key].routes == nil {
			shared[key] = s.reserveInTable(routes, t.State, services)
		}
		t.State = shared[key]
		t.Routes = t.State.routes
	})
}

// withGuardsAndBackends returns the route as its author wants it, so that a missing Secret does not end the removal of its headers.
func withGuardsAndBackends(r *ir.Route) *ir.Route {
	r = ruleAt(r)
	if r.Direct != nil && r.Direct.Intended != nil {
		return r.Direct.Intended
	}
	return r
}

func hasIdentityHeaders(r *ir.Route) bool {
	return slices.ContainsFunc(withGuardsAndBackends(r).Features, func(f *ir.Feature) bool { return len(f.Traits().IdentityHeaders) > 0 })
}

func (s *Stage) reserveInTable(routes []*ir.Route, last identityTable, services *serviceFinder) identityTable {
	if !slices.ContainsFunc(routes, hasIdentityHeaders) {
		return identityTable{routes: routes}
	}
	index := identityIndex{byScope: map[identityScope][]trustedHeader{}, seen: map[indexedHeader]bool{}}
	for _, r := range routes {
		if hasIdentityHeaders(r) {
			r = withGuardsAndBackends(r)
			index.add(r, services.of(r))
		}
	}
	next := identityTable{hasIdentities: true, replaced: map[*ir.Route]*ir.Route{}}
	next.routes = ir.Replace(routes, func(r *ir.Route) *ir.Route {
		if r.Forward == nil {
			return r
		}
		removals := s.missingRemovals(r, index.find(services.of(r), requiredHost(r)))
		if len(removals) == 0 {
			return r
		}
		out := last.replaced[r]
		if out == nil || !reflect.DeepEqual(out.Features[len(r.Features):], removals) {
			out = r.WithFeatures(removals...)
		}
		next.replaced[r] = out
		return out
	})
	return next
}

// missingRemovals returns a feature for each guard with trusted headers that the route would forward.
func (s *Stage) missingRemovals(r *ir.Route, trusted []trustedHeader) (removals []*ir.Feature) {
	if len(trusted) == 0 {
		return nil
	}
	var settled []string
	for _, f := range r.Features {
		// The route's own guard needs its credentials, even if another guard uses the same header for an identity.
		settled = append(settled, attach.CredentialHeader(f))
		settled = append(settled, f.Traits().IdentityHeaders...)
	}
	byGuard := map[*ir.Feature]*ir.ReservedHeaders{}
	for _, h := range trusted {
		if traffic.ContainsHeader(settled, h.name) || !s.policies.MayAffect(h.namespace, cmp.Or(r.Origins...).Namespace) {
			continue
		}
		if byGuard[h.guard] == nil {
			byGuard[h.guard] = &ir.ReservedHeaders{}
			removals = append(removals, &ir.Feature{ReservedHeaders: byGuard[h.guard], Origins: h.guard.Origins, At: h.guard.At})
		}
		byGuard[h.guard].Names = append(byGuard[h.guard].Names, h.name)
		settled = append(settled, h.name)
	}
	return removals
}

// requiredHost returns the pattern to which a route is limited. A wildcard Host has the routes of several names.
func requiredHost(r *ir.Route) string {
	name := "*"
	for _, h := range r.Match.RequiredHosts() {
		if hostname.Covers(name, h.Name) {
			name = h.Name
		}
	}
	return name
}

// trustedHeader is an identity header that a guard of a namespace sets for the requests to a host pattern.
type trustedHeader struct {
	name, namespace, host string
	guard                 *ir.Feature
}

// identityScope selects headers of a Service. hosts is an exact name, wildcardHosts or everyHost.
type identityScope struct{ service, hosts string }

const wildcardHosts, everyHost = "*", ""

// indexedHeader is an entry of an identityIndex without its guard, because many guards set the same header.
type indexedHeader struct {
	identityScope
	name, namespace, host string
}

// identityIndex finds the trusted headers of a Service without a visit to the routes of other hosts.
type identityIndex struct {
	byScope map[identityScope][]trustedHeader
	seen    map[indexedHeader]bool
}

func (x identityIndex) add(r *ir.Route, services []string) {
	host := requiredHost(r)
	hosts := host
	if hostname.IsWildcard(host) {
		hosts = wildcardHosts
	}
	for _, guard := range r.Features {
		for _, name := range reservableHeaders(guard) {
			h := trustedHeader{name, cmp.Or(cmp.Or(guard.Origins...), cmp.Or(r.Origins...)).Namespace, host, guard}
			for _, service := range services {
				x.insert(identityScope{service, hosts}, h)
				x.insert(identityScope{service, everyHost}, h)
			}
		}
	}
}

func (x identityIndex) insert(scope identityScope, h trustedHeader) {
	key := indexedHeader{scope, h.name, h.namespace, h.host}
	if !x.seen[key] {
		x.seen[key] = true
		x.byScope[scope] = append(x.byScope[scope], h)
	}
}

func (x identityIndex) find(services []string, host string) (found []trustedHeader) {
	scopes := []string{host, wildcardHosts}
	if hostname.IsWildcard(host) {
		scopes = []string{everyHost}
	}
	for _, service := range services {
		for _, hosts := range scopes {
			found = append(found, x.byScope[identityScope{service, hosts}]...)
		}
	}
	return slices.DeleteFunc(found, func(h trustedHeader) bool { return !hostname.Overlaps(h.host, host) })
}

// reservableHeaders returns the identity headers of a feature, which may be nil, that other routes can do without.
func reservableHeaders(guard *ir.Feature) (names []string) {
	for _, name := range guard.Traits().IdentityHeaders {
		// An invalid name closes the guard's own route, and must close no other.
		isValid := httptext.CheckHeaderName(name) == nil && allowlist.CheckLiteralHeader(name) == nil
		if isValid && !attach.KeepsClientValue(name) && !guard.ExternalAuth.KeepsHeader(name) {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}
