package effective

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file gives a route that no listener serves the settings that it would have. Otherwise a missing certificate would make a
// rule deny the route for a timeout that a RoutePolicy sets.

// The inputs of unserved routes depend on the ceilings of merge policies.
var ceilings = Dependency{Table: "ceilings"}

// CeilingsChanged records that merge policies can give other results.
func (t *Tracker) CeilingsChanged() { t.outdated = append(t.outdated, ceilings) }

// updatePlaces replaces the attachments, listeners and closed hosts of one object. Either version may be nil.
func (t *Tracker) updatePlaces(ref ir.Origin, old, now *ir.Fragments) {
	for _, f := range []*ir.Fragments{old, now} {
		if f == nil {
			continue
		}
		for _, a := range f.Attachments {
			t.changed[a.Target] = true
			if !a.Target.IsRoute() {
				t.outdated = append(t.outdated, Dependency{"policies", a.Target.String()})
			}
		}
		for _, s := range f.Sections {
			t.outdated = append(t.outdated, Dependency{"section", s.Name})
			setOrDelete(t.sectionsByName, s.Name, s, f == now)
		}
		if dependencies := dependenciesOnPlaces(f); dependencies != nil {
			t.outdated = append(t.outdated, dependencies...)
			setOrDelete(t.defaultPlaces, ref, f, f == now)
			t.places = nil
		}
	}
}

func setOrDelete[K comparable, V any](m map[K]V, key K, value V, isPresent bool) {
	if isPresent {
		m[key] = value
	} else {
		delete(m, key)
	}
}

// place is where a route would be served.
type place struct {
	// parent is the Gateway, ListenerSet or Host whose RoutePolicies the route would inherit. It is empty if none is known.
	parent []ir.Origin
	// listener and port belong to a Gateway or ListenerSet.
	listener string
	port     uint32
	filters  []*ir.Filter
	// tls is nil unless the place is closed, as it is without its certificate.
	tls *ir.DownstreamTLS
}

func (p place) isClosed() bool { return p.tls != nil }

// awaitedTLS returns the TLS settings of a closed host or listener, as far as they are known.
func awaitedTLS(verifiesClients bool) *ir.DownstreamTLS {
	return &ir.DownstreamTLS{Validation: "awaited", RequireClientCertificate: verifiesClients}
}

// placeOnSection returns the place of a Gateway API route. It is zero for an unknown section.
func (b *builder) placeOnSection(name string) (p place) {
	b.reads = append(b.reads, Dependency{"section", name})
	s := b.sectionsByName[name]
	if s == nil || s.Origin == nil {
		return p
	}
	b.reads = append(b.reads, Dependency{"policies", s.Origin.Ref.String()}, Dependency{"policies", s.Gateway.String()})
	p = place{parent: []ir.Origin{s.Origin.Ref}, listener: s.Listener, port: s.Port}
	if s.HTTP != nil {
		p.filters = s.HTTP.Filters
	}
	if s.Closed != "" {
		p.tls = awaitedTLS(s.Demanding)
	}
	return p
}

// placeOf returns the place of an HTTP route. A Mapping or Ingress gets the gateway-wide filters of the first Listener resource, and
// the first closed Host that would serve it.
func (b *builder) placeOf(f *ir.RouteFragment) (p place) {
	if f.Section != "" {
		return b.placeOnSection(f.Section)
	}
	p.filters = b.places.filters
	if h := b.closedHostOf(f); h != nil {
		p.parent = []ir.Origin{h.object}
		p.tls = awaitedTLS(h.Demanding)
		b.reads = append(b.reads, Dependency{"policies", h.object.String()})
	}
	return p
}

// unservedHTTPRoutes adds the fragments of one route.
func (b *builder) unservedHTTPRoutes(fragments []*ir.RouteFragment) {
	places := make([]place, len(fragments))
	for i, f := range fragments {
		places[i] = b.placeOf(f)
	}
	waits := slices.ContainsFunc(places, place.isClosed)
	for i, f := range fragments {
		at := places[i]
		if waits && !at.isClosed() {
			continue // This listener only redirects to HTTPS, so it need not have the route's settings.
		}
		host := &ir.VirtualHost{Routes: []*ir.Route{f.Route}, Origins: at.parent, Listener: at.listener}
		attached := b.withPolicies(&ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{host}}}})
		node := attached.RouteConfigs[0].VirtualHosts[0].Routes[0]
		chain := &ir.FilterChain{TLS: at.tls, HTTP: &ir.HTTPChain{Filters: at.filters}}
		r := b.httpRoute(node, fragments, requestedShare(f.Weight), chain, false)
		r.Hosts = slices.Clone(r.RequestedHosts)
		b.addAwaitedListener(r, at)
	}
}

// withStreamPolicies returns the chain of an unserved TCP, TLS or UDP route with its IP lists and settings.
func (b *builder) withStreamPolicies(chain *ir.FilterChain, at place) *ir.FilterChain {
	chain.Origins = slices.Concat(at.parent, []ir.Origin{b.object.Ref})
	chain.TCP.Listener = at.listener
	l := &ir.Listener{UDP: b.object.Kind == "UDPRoute", Origins: at.parent, Chains: []*ir.FilterChain{chain}}
	return b.withPolicies(&ir.Program{Listeners: []*ir.Listener{l}}).Listeners[0].Chains[0]
}

// withPolicies applies RoutePolicies to a program with one route of the object, and keeps the resulting clusters for addBackends.
func (b *builder) withPolicies(p *ir.Program) *ir.Program {
	if b.ApplyPolicies == nil {
		return p
	}
	b.reads = append(b.reads, ceilings)
	p.Clusters = slices.SortedFunc(slices.Values(b.own.Clusters), func(x, y *ir.Cluster) int { return strings.Compare(x.Name, y.Name) })
	p = b.ApplyPolicies(p)
	b.unservedClusters = p.Clusters
	return p
}

// addAwaitedListener lets a rule that depends on the route's Gateway decide as it will once the certificate exists.
func (b *builder) addAwaitedListener(r *Route, at place) {
	if at.isClosed() && at.listener != "" {
		r.Ports = []uint32{at.port}
		r.Parents = []Parent{b.gatewayParent(at.parent[0], at.listener, at.port)}
	}
}
