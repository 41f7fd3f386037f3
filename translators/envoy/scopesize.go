package envoy

import (
	"maps"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy spends about 5 kB on each slot of each filter chain, and drains a chain if its slots change. A scope therefore gets one of two
// sizes when it first appears, and keeps that size while it is served.

const (
	// manyLanes is the size of each stateful pool in a large scope: 32 tenants, the platform and a few other namespaces.
	manyLanes = 36
	// fewLanes is that size in a small scope: the host's tenant and the platform.
	fewLanes = 2
	// maxLargeScopes bounds Envoy's memory.
	maxLargeScopes = 128
	// maxSpareScopes is the number of scopes up to which each is large, even without a sign of many tenants.
	maxSpareScopes = 32
)

// small returns a copy of the scope with the small size. s may be nil.
func (s *scope) small() *scope {
	if s == nil {
		return nil
	}
	return &scope{id: s.id, lanes: fewLanes, slots: s.slots}
}

// sign is a reason to expect many tenants in a scope. Stronger signs come first.
type sign int

const (
	signClearText sign = iota
	signManyHostOwners
	signManyRouteOwners
	// signPlatformCertificate is a wildcard certificate in the namespace that opens the port.
	signPlatformCertificate
	signWildcard
	signTwoHostOwners
	signTwoRouteOwners
	// signWildcardCertificate is one in any namespace, unless it has many copies.
	signWildcardCertificate
	// signNone applies to every scope.
	signNone
	signCount
)

// scopeSize is the size of a scope, and what was known when the scope appeared.
type scopeSize struct {
	lanes int
	signs [signCount]bool
}

// updateSizes gives each new scope a size. It makes new scopes with a sign large only if all scopes with that sign fit. A size
// then rarely depends on the order in which the scopes appeared, so replicas and restarts mostly agree.
func (s *slotState) updateSizes(p *ir.Program, chains map[string][]*ir.FilterChain) {
	if s.tenantOf == nil || s.sizes == nil {
		s.sizes = make(map[string]scopeSize, len(chains))
	}
	// A removed scope keeps its size for a while: it can be missing from a program that is never served.
	if len(s.sizes) > 2*len(chains)+sweepSlack {
		maps.DeleteFunc(s.sizes, func(config string, _ scopeSize) bool { return chains[config] == nil })
	}
	added := map[string]bool{}
	for config, list := range chains {
		if _, known := s.sizes[config]; known {
			continue
		}
		if source := sourceOf(p, list[0].HTTP); source != nil && s.sizes[source.Name].lanes > 0 && chains[source.Name] == nil {
			s.sizes[config] = s.sizes[source.Name] // The chains have moved to a shared route configuration.
			delete(s.sizes, source.Name)
		} else {
			s.sizes[config], added[config] = scopeSize{fewLanes, s.signsOf(p, list)}, true
		}
	}
	s.addCertificateSigns(p, chains, added)
	for x := sign(0); x < signCount && len(added) > 0; x++ {
		large, limit := 0, maxLargeScopes
		switch x {
		case signWildcardCertificate: // Leave room for stronger signs that appear later.
			limit = maxLargeScopes / 2
		case signNone:
			limit = maxSpareScopes
		}
		for config, size := range s.sizes {
			if size.lanes == manyLanes || size.signs[x] && chains[config] != nil {
				large++
			}
		}
		if large > limit {
			continue
		}
		for config := range added {
			if size := s.sizes[config]; size.signs[x] {
				size.lanes = manyLanes
				s.sizes[config] = size
			}
		}
	}
}

// signsOf returns the signs of a scope. Without KeepState, they depend only on its chains, so that a route edit changes
// no listener.
func (s *slotState) signsOf(p *ir.Program, chains []*ir.FilterChain) (signs [signCount]bool) {
	owners := map[string]bool{}
	addOwner := func(origins []ir.Origin, i int) {
		if len(origins) > 0 {
			owners[s.owner(origins[i].Namespace)] = true
		}
	}
	for _, c := range chains {
		names := c.Match.ServerNames
		signs[signClearText] = signs[signClearText] || c.TLS == nil
		signs[signWildcard] = signs[signWildcard] || len(names) == 0 || strings.HasPrefix(names[0], "*")
		addOwner(c.Origins, len(c.Origins)-1) // The host follows the object that opens the port.
		if c.TLS == nil || s.tenantOf == nil {
			continue
		}
		for _, name := range c.TLS.Certificates {
			if secret := ir.Find(p.Secrets, name); secret != nil {
				addOwner(secret.Origins, 0)
			}
		}
	}
	signs[signTwoHostOwners], signs[signManyHostOwners] = len(owners) > 1, len(owners) > fewLanes
	if routes := sourceOf(p, chains[0].HTTP); routes != nil && s.tenantOf != nil {
		for _, v := range routes.VirtualHosts {
			for i := 0; i < len(v.Routes) && len(owners) <= fewLanes; i++ {
				addOwner(v.Routes[i].Origins, 0)
			}
		}
	}
	signs[signTwoRouteOwners], signs[signManyRouteOwners], signs[signNone] = len(owners) > 1, len(owners) > fewLanes, true
	return signs
}

// sourceOf returns the route configuration that the linker made for a chain, or nil.
func sourceOf(p *ir.Program, c *ir.HTTPChain) *ir.RouteConfig {
	routes := ir.Find(p.RouteConfigs, c.RouteConfig)
	if routes != nil && routes.Sources != nil {
		return routes.Sources[c.Label]
	}
	return routes
}
