package bypass

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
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
// So the other routes of the host to the same Service remove the client's value. identityports.go extends that to other hosts.

// identityCache holds the results of ReserveIdentityHeaders.
type identityCache struct {
	tables   ir.Rewriter[identityTable]
	ports    portIdentities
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
	entry         entryGuards
	// replaced lets the changed routes keep their pointers.
	replaced map[*ir.Route]*ir.Route
	notes    []ruleNote
}

// identityPass is one run of ReserveIdentityHeaders.
type identityPass struct {
	*Stage
	program  *ir.Program
	services *serviceFinder
	// replaced lets the virtual hosts that share a route also share its replacement.
	replaced map[*ir.Route]*ir.Route
	// removals lets the routes that remove the same headers share a feature, which the back end then translates once.
	removals map[string]*ir.Feature
}

// shared returns the first removal of this run that equals f.
func (x *identityPass) shared(f *ir.Feature) *ir.Feature {
	key := fmt.Sprintf("%#v %q %s", f.Origins, f.At, strings.Join(f.ReservedHeaders.Names, " "))
	if x.removals[key] == nil {
		x.removals[key] = f
	}
	return x.removals[key]
}

// ReserveIdentityHeaders makes each route remove the identity headers that its Service gets from other routes.
func (s *Stage) ReserveIdentityHeaders(objects *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	c := &s.identities
	if !c.active && !routecache.AddsRoute(c.searched, p.RouteConfigs, hasIdentityHeaders) {
		c.searched = p.RouteConfigs
		return p, nil
	}
	grantsChanged, clustersChanged := c.grants != s.policies.Grants, !slices.Equal(c.clusters, p.Clusters)
	c.active = true
	c.searched = nil
	c.clusters = p.Clusters
	c.grants = s.policies.Grants
	portsChanged := c.ports.update(objects, p, clustersChanged)
	x := &identityPass{Stage: s, program: p, services: &serviceFinder{s.policies.Destinations(p)}, replaced: map[*ir.Route]*ir.Route{}}
	x.removals = map[string]*ir.Feature{}
	type sharedKey struct {
		routes routecache.List
		entry  entryGuards
	}
	shared := map[sharedKey]identityTable{}
	var notes []ruleNote
	out := c.tables.Routes(p, func(t *ir.RouteTable[identityTable]) {
		routes, entry := t.Host.Routes, c.ports.entries[t.Config.Name]
		mayHaveOtherResult := portsChanged || grantsChanged || entry != t.State.entry || (clustersChanged && t.State.hasIdentities)
		switch {
		case len(routes) == 0:
			t.State = identityTable{}
		case t.Changed || mayHaveOtherResult:
			key := sharedKey{routecache.ListOf(routes), entry}
			if shared[key].routes == nil {
				shared[key] = x.reserveInTable(routes, entry, t.State)
			}
			t.State = shared[key]
			t.Routes = t.State.routes
		}
		notes = append(notes, t.State.notes...)
	})
	return out, snapshot.SortDiagnostics(reportRemoved(objects, notes))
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

func (x *identityPass) reserveInTable(routes []*ir.Route, entry entryGuards, last identityTable) identityTable {
	next := identityTable{routes: routes, entry: entry}
	index := identityIndex{byScope: map[identityScope][]trustedHeader{}, seen: map[indexedHeader]bool{}, added: map[indexedGuard]bool{}}
	for _, r := range routes {
		if hasIdentityHeaders(r) {
			r = withGuardsAndBackends(r)
			index.add(r, x.services.of(r))
			next.hasIdentities = true
		}
	}
	byKey := map[string][]*ir.Feature{}
	next.routes = ir.Replace(routes, func(r *ir.Route) *ir.Route {
		if r.Forward == nil {
			return r
		}
		var services []string
		if next.hasIdentities {
			services = x.services.of(r)
		}
		ports := x.identities.ports.trustingPorts(x.program, r, entry)
		if len(services)+len(ports) == 0 {
			return r
		}
		key := removalKey(r, services, ports)
		removals, isKnown := byKey[key]
		if !isKnown {
			trusted := index.find(services, requiredHost(r))
			for _, port := range ports {
				trusted = append(trusted, x.identities.ports.byPort[port]...)
			}
			removals = ir.Replace(x.missingRemovals(r, trusted), x.shared)
			byKey[key] = removals
		}
		if len(removals) == 0 {
			return r
		}
		for _, f := range removals {
			next.notes = append(next.notes, noteOn(r, cmp.Or(f.Origins...), f.ReservedHeaders.Names...))
		}
		out := cmp.Or(last.replaced[r], x.replaced[r])
		if out == nil || !reflect.DeepEqual(out.Features[len(r.Features):], removals) {
			out = r.WithFeatures(removals...)
		}
		if next.replaced == nil {
			next.replaced = map[*ir.Route]*ir.Route{}
		}
		next.replaced[r] = out
		x.replaced[r] = out
		return out
	})
	return next
}

// removalKey is equal for the routes of a virtual host that remove the same headers, so that a long list is read once for all of them.
func removalKey(r *ir.Route, services, ports []string) string {
	key := fmt.Appendf(nil, "%q %q %q %q", cmp.Or(r.Origins...).Namespace, requiredHost(r), services, ports)
	for _, f := range r.Features {
		key = fmt.Appendf(key, " %p", f)
	}
	return string(key)
}

// missingRemovals returns a feature for each guard with trusted headers that the route would forward.
func (s *Stage) missingRemovals(r *ir.Route, trusted []trustedHeader) (removals []*ir.Feature) {
	if len(trusted) == 0 {
		return nil
	}
	isSettled := map[string]bool{}
	for _, f := range r.Features {
		// The route's own guard needs its credentials, even if another guard uses the same header for an identity.
		isSettled[headerKey(attach.CredentialHeader(f))] = true
		for _, name := range f.Traits().IdentityHeaders {
			isSettled[headerKey(name)] = true
		}
	}
	byGuard := map[*ir.Feature]*ir.ReservedHeaders{}
	for _, h := range trusted {
		if isSettled[headerKey(h.name)] || h.isVerifiedOn(r) || !s.policies.MayAffect(h.namespace, cmp.Or(r.Origins...).Namespace) {
			continue
		}
		if byGuard[h.guard] == nil {
			byGuard[h.guard] = &ir.ReservedHeaders{}
			removals = append(removals, &ir.Feature{ReservedHeaders: byGuard[h.guard], Origins: h.guard.Origins, At: h.guard.At})
		}
		byGuard[h.guard].Names = append(byGuard[h.guard].Names, h.name)
		isSettled[headerKey(h.name)] = true
	}
	return removals
}

// headerKey is equal for the spellings of a header's name.
func headerKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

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
	// route has the guard. It is nil for a route of another host.
	route *ir.Route
}

// isVerifiedOn reports whether r sends the header to an auth server of its own, as an agent's X-Scope-OrgID is checked against its
// token. A server that the guard's route has too, such as that of a Gateway, only wants to see the identity.
func (h trustedHeader) isVerifiedOn(r *ir.Route) bool {
	return h.route != nil && slices.ContainsFunc(r.Features, func(f *ir.Feature) bool {
		isShared := func(other *ir.Feature) bool { return other.At == f.At && slices.Equal(other.Origins, f.Origins) }
		asksForHeader := f.ExternalAuth != nil && traffic.ContainsHeader(f.ExternalAuth.RequestHeaders, h.name)
		return asksForHeader && !slices.ContainsFunc(h.route.Features, isShared)
	})
}

// identityScope selects headers of a Service. hosts is an exact name, wildcardHosts or everyHost.
type identityScope struct{ service, hosts string }

const wildcardHosts, everyHost = "*", ""

// indexedHeader is an entry of an identityIndex without its guard, because many guards set the same header.
type indexedHeader struct {
	identityScope
	name, namespace, host string
}

// indexedGuard is a guard whose headers an identityIndex has for one Service. All routes of a policy share its guard.
type indexedGuard struct {
	guard                    *ir.Feature
	namespace, host, service string
}

// identityIndex finds the trusted headers of a Service without a visit to the routes of other hosts.
type identityIndex struct {
	byScope map[identityScope][]trustedHeader
	seen    map[indexedHeader]bool
	added   map[indexedGuard]bool
}

func (x identityIndex) add(r *ir.Route, services []string) {
	host := requiredHost(r)
	hosts := host
	if hostname.IsWildcard(host) {
		hosts = wildcardHosts
	}
	for _, guard := range r.Features {
		if len(guard.Traits().IdentityHeaders) == 0 {
			continue
		}
		namespace := cmp.Or(cmp.Or(guard.Origins...), cmp.Or(r.Origins...)).Namespace
		for _, service := range services {
			key := indexedGuard{guard, namespace, host, service}
			if x.added[key] {
				continue
			}
			x.added[key] = true
			for _, name := range reservableHeaders(guard) {
				h := trustedHeader{name, namespace, host, guard, r}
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
