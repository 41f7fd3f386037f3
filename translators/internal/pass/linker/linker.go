// Package linker joins the fragments of all front ends into one program. It resolves conflicting claims, attaches routes to hosts and
// hosts to listeners, orders and splits routes, and merges clusters, secrets and endpoint requests of equal name.
//
// A section is a listener of a Gateway or ListenerSet. A listener fragment is an Emissary Listener or a synthesized one.
//
// Linking is incremental. A changed route relinks only its group in each routeSet that has it, and a new host name in a route changes
// only its own virtual host. A changed listener, host or TCP route rebuilds the topology. The result is a pure function of the current
// fragments, and the property tests compare it with that of a new Linker.
package linker

import (
	"cmp"
	"reflect"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/parallel"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Change holds the previous and current fragments of one source object. Old is nil for a new object, and New for a deleted one.
type Change struct {
	Ref      snapshot.Ref
	Old, New *ir.Fragments
}

// Linker holds the fragments of one compiler and the results of linking them. It is not safe for concurrent use.
type Linker struct {
	// IsPlatform reports whether a namespace is the platform's, also while there are no tenants. It may be nil. Set it before Link.
	IsPlatform func(namespace string) bool

	fragments map[snapshot.Ref]*ir.Fragments
	// structural is the part of fragments that has listeners, hosts, TCP routes or sections. Their routes may be outdated.
	structural map[snapshot.Ref]*ir.Fragments
	routes     routeTable
	clusters   sharedNodes[ir.Cluster]
	secrets    sharedNodes[ir.Secret]
	requests   sharedNodes[ir.EndpointRequest]

	topology       topology
	topologyDirty  bool
	bootstrap      *ir.Bootstrap
	relinkedGroups int
	rebuilds       int // of the topology, for tests
	grants         *tenancy.Grants
	// withDefaults is the argument of UseTranslatedDefaults.
	withDefaults []string
	// hostPolicies holds the attachments of the RoutePolicies that target a Host, Gateway or ListenerSet.
	hostPolicies map[snapshot.Ref][]ir.Attachment
	// guardedHosts counts the routes with GuardsHost by host, and guardedRoutes the guards of each HTTPRoute and GRPCRoute.
	guardedHosts  map[string]int
	guardedRoutes map[snapshot.Ref]int
}

// Linked is the result of Link.
type Linked struct {
	// Program is complete except for its EndpointSets.
	Program *ir.Program
	// Requests are the endpoint sets that the program's clusters name, sorted by name.
	Requests    []*ir.EndpointRequest
	Diagnostics []snapshot.Diagnostic
	// Refused are the sections that cannot be served on some address.
	Refused []SectionRefusal
	// LackingSettings are the served sections with FailedSettings or LacksDefaultProxies.
	LackingSettings []*ir.SectionFragment
	// RefusedRoutes are the objects whose routes are not served on a section.
	RefusedRoutes []RouteRefusal
	// Groups is the number of route groups that were relinked.
	Groups int
}

// SectionRefusal explains why a section is not served.
type SectionRefusal struct {
	Section *ir.SectionFragment
	Why     string
}

// New returns an empty linker.
func New() *Linker {
	return &Linker{
		fragments:     map[snapshot.Ref]*ir.Fragments{},
		structural:    map[snapshot.Ref]*ir.Fragments{},
		hostPolicies:  map[snapshot.Ref][]ir.Attachment{},
		guardedHosts:  map[string]int{},
		guardedRoutes: map[snapshot.Ref]int{},
		routes:        newRouteTable(),
		clusters:      newSharedNodes(clusterNode),
		secrets:       newSharedNodes(secretNode),
		requests:      newSharedNodes(requestNode),
	}
}

// Link applies the changes and returns the program of all current fragments. Nodes that did not change keep their pointers.
func (l *Linker) Link(changes []Change) Linked {
	l.relinkedGroups = 0
	if len(l.fragments) == 0 {
		l.fragments = make(map[snapshot.Ref]*ir.Fragments, len(changes))
		l.routes.reserve(len(changes))
	}
	var updating sync.WaitGroup
	if parallel.Worthwhile(len(changes)) {
		updating.Go(func() {
			l.updateSharedNodes(changes)
			l.clusters.list(l.clusters.unused) // relinks the changed clusters
		})
	} else {
		l.updateSharedNodes(changes)
	}
	var withOtherGuards []snapshot.Ref
	for _, c := range changes {
		l.apply(c)
		withOtherGuards = append(withOtherGuards, l.countRouteGuards(c)...)
	}
	l.mergeAgain(withOtherGuards)
	names := l.routes.takeChanges()
	if l.topologyDirty || !l.updateNames(names) {
		l.rebuildTopology()
		l.rebuilds++
		l.topologyDirty = false
	}
	p := &ir.Program{Version: ir.Version, Bootstrap: l.bootstrap}
	p.Listeners = l.topology.listeners
	p.RouteConfigs = l.linkRouteConfigs()
	unused := l.unusedObjects()
	updating.Wait()
	p.Clusters = l.clusters.list(unused)
	p.Secrets = l.secrets.list(unused)
	diagnostics, refusedRoutes := l.sharingProblems()
	return Linked{Program: p, Requests: l.requests.list(unused), Diagnostics: l.diagnostics(diagnostics), Refused: l.topology.rejectedSections,
		RefusedRoutes: append(refusedRoutes, l.topology.rejectedRoutes...), LackingSettings: l.topology.lackingSettings, Groups: l.relinkedGroups}
}

// unusedObjects returns the objects that have no host or route on any listener. The program omits the clusters, secrets and endpoint
// requests that only they use.
func (l *Linker) unusedObjects() map[snapshot.Ref]bool {
	out := map[snapshot.Ref]bool{}
	for r := range l.topology.unused {
		if !l.hasAttachedRoute(r, "") {
			out[r] = true
		}
	}
	for f := range l.routes.unattached {
		if o := f.Origin; o != nil && !l.topology.used[o.Ref] && !l.hasAttachedRoute(o.Ref, "") {
			out[o.Ref] = true
		}
	}
	return out
}

// hasAttachedRoute reports whether a route of the object is attached to a host. If at is set, only routes from that field count.
func (l *Linker) hasAttachedRoute(r snapshot.Ref, at string) bool {
	all := l.fragments[r]
	return all == nil || slices.ContainsFunc(all.Routes, func(o *ir.RouteFragment) bool { return (at == "" || o.At == at) && l.routes.attached[o] > 0 })
}

func (l *Linker) apply(c Change) {
	old, now := c.Old, c.New
	if old == nil {
		old = &ir.Fragments{}
	}
	if now == nil {
		now = &ir.Fragments{}
		delete(l.fragments, c.Ref)
	} else {
		l.fragments[c.Ref] = now
	}
	if !sameStructure(old, now) {
		l.topologyDirty = true
		delete(l.structural, c.Ref)
		if isStructural(now) {
			l.structural[c.Ref] = now
		}
	}
	if slices.ContainsFunc(old.Routes, isChallenge) || slices.ContainsFunc(now.Routes, isChallenge) {
		l.topologyDirty = true // a closed host has its own virtual host while it has challenge routes
	}
	l.trackHostPolicy(c.Ref, old.Attachments, now.Attachments)
	if old.Bootstrap != now.Bootstrap {
		l.bootstrap = l.findBootstrap()
	}
	if slices.Equal(old.Routes, now.Routes) {
		return
	}
	if l.countHostGuards(old.Routes, now.Routes) && l.topology.sharing != nil {
		l.topologyDirty = true // a guarded host has its own virtual host
	}
	keepsVariants := slices.EqualFunc(old.Routes, now.Routes, func(a, b *ir.RouteFragment) bool {
		return a.Route == b.Route && reflect.DeepEqual(a.Authority, b.Authority)
	})
	for _, f := range old.Routes {
		l.routes.remove(f)
		if !keepsVariants {
			l.routes.variants.evict(f)
		}
	}
	for _, f := range now.Routes {
		l.routes.add(f)
	}
}

func isStructural(f *ir.Fragments) bool {
	return len(f.Hosts)+len(f.Listeners)+len(f.TCPRoutes)+len(f.Sections)+len(f.RejectedSections) > 0
}

// sameStructure reports whether an edit leaves the topology as it is, such as a new path in an Ingress with TLS hosts, or a renewed
// certificate.
func sameStructure(old, now *ir.Fragments) bool {
	sameHost := func(a, b *ir.HostFragment) bool {
		x, y := *a, *b
		x.Origin, y.Origin = metadataOf(a.Origin), metadataOf(b.Origin)
		return reflect.DeepEqual(&x, &y)
	}
	sameSection := func(a, b *ir.SectionFragment) bool { return a.Origin == b.Origin && reflect.DeepEqual(a, b) }
	// The default listeners are translated again after each edit of an Ingress.
	sameListener := func(a, b *ir.ListenerFragment) bool { return a.Default && reflect.DeepEqual(a, b) }
	return len(old.TCPRoutes)+len(now.TCPRoutes) == 0 &&
		slices.EqualFunc(old.Listeners, now.Listeners, sameListener) && slices.EqualFunc(old.Hosts, now.Hosts, sameHost) &&
		slices.EqualFunc(old.Sections, now.Sections, sameSection) && slices.EqualFunc(old.RejectedSections, now.RejectedSections, sameSection)
}

// metadataOf returns the object without the content that only front ends read.
func metadataOf(o *snapshot.Object) *snapshot.Object {
	if o == nil {
		return nil
	}
	return &snapshot.Object{Ref: o.Ref, APIVersion: o.APIVersion, UID: o.UID, Created: o.Created, Labels: o.Labels,
		Source: snapshot.Source{Position: o.Source.Position}, Parent: metadataOf(o.Parent)}
}

// updateSharedNodes applies the changes to clusters, secrets and endpoint requests. It touches only those three fields, and routes and
// listeners do not depend on them, so Link can run it in a separate goroutine.
func (l *Linker) updateSharedNodes(changes []Change) {
	var none ir.Fragments
	for _, c := range changes {
		old, now := cmp.Or(c.Old, &none), cmp.Or(c.New, &none)
		l.clusters.update(c.Ref, old.Clusters, now.Clusters)
		l.secrets.update(c.Ref, old.Secrets, now.Secrets)
		l.requests.update(c.Ref, pointers(old.EndpointSets), pointers(now.EndpointSets))
	}
}

func pointers(in []ir.EndpointRequest) []*ir.EndpointRequest {
	out := make([]*ir.EndpointRequest, len(in))
	for i := range in {
		out[i] = &in[i]
	}
	return out
}

// findBootstrap returns the bootstrap of the first object in reference order. A front end sets it for only one object.
func (l *Linker) findBootstrap() *ir.Bootstrap {
	var best *ir.Bootstrap
	var at snapshot.Ref
	for r, f := range l.fragments {
		if f.Bootstrap != nil && (best == nil || r.Compare(at) < 0) {
			best, at = f.Bootstrap, r
		}
	}
	return best
}

// diagnostics adds the diagnostics of the topology, of all route groups, and of routes without a host.
func (l *Linker) diagnostics(out []snapshot.Diagnostic) []snapshot.Diagnostic {
	out = append(out, l.topology.diagnostics...)
	for _, s := range l.topology.sets {
		out = append(out, s.diagnostics...)
	}
	for f := range l.routes.unattached {
		if f.Hosts.Kind == ir.HostEvery || f.Section != "" {
			continue // a probe route needs no host, and an unserved section has its own diagnostic
		}
		if f.At != "" && l.hasAttachedRoute(f.Origin.Ref, f.At) {
			continue // another route from the same field is served
		}
		out = appendDiagnostic(out, f, snapshot.Warning, codeUnattached, hostField(f), unattachedMessage(f), unattachedHelp(f))
	}
	return snapshot.SortDiagnostics(out)
}

// sortedFragments returns the structural fragments that pick selects, sorted by source object.
func sortedFragments[T any](l *Linker, pick func(*ir.Fragments) []T) []T {
	refs := make([]snapshot.Ref, 0, 64)
	for r, f := range l.structural {
		if len(pick(f)) > 0 {
			refs = append(refs, r)
		}
	}
	slices.SortFunc(refs, snapshot.Ref.Compare)
	var out []T
	for _, r := range refs {
		out = append(out, pick(l.structural[r])...)
	}
	return out
}

// oldest returns the index of the oldest claim, by Gateway API's rule. Conflicts between tenants, and those that a merge policy
// decides, are resolved before linking.
func oldest[T any](claims []T, origin func(T) *snapshot.Object) int {
	best := 0
	for i, c := range claims {
		if i > 0 && older(origin(c), origin(claims[best])) {
			best = i
		}
	}
	return best
}

// older treats a synthesized claim (no origin) as the newest.
func older(a, b *snapshot.Object) bool {
	if a == nil || b == nil {
		return a != nil
	}
	return b.NewerThan(a)
}
