package envoy

import (
	"github.com/chancery-gateway/chancery/translators/ir"
)

// With KeepState, the number of slots, the slots that a tenant has and the unused filters in them depend on earlier programs. The
// version of a listener, or of a route configuration with guards, therefore has two hashes: one without those, and one with them.

// ReplicaVersion returns the part of a resource's version that is equal on all replicas with the same input. It returns "" for a
// resource that another replica may lack.
func ReplicaVersion(r *ir.Resource) string {
	if r.Type == ir.TypeRouteConfig || r.Type == ir.TypeListener {
		return r.Version[:min(len(r.Version), len(version(0)))]
	}
	return r.Version
}

// guardDigest returns a hash of each route's guards that does not depend on their slots.
func guardDigest(parts []*encodedRoute) uint64 {
	hash := newHashCombiner()
	for i, p := range parts {
		for _, set := range p.guards {
			if set == nil {
				continue
			}
			hash.add(uint64(i))
			hash.add(contentHash([]byte(set.key)))
			for _, use := range set.uses {
				if use.filter.secret != nil {
					hash.add(contentHash([]byte(use.filter.secret.Version)))
				}
			}
		}
	}
	return hash.sum()
}
