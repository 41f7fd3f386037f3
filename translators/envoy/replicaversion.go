package envoy

import (
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ReplicaVersion returns the part of a resource's version that is equal on all replicas with the same objects. A version can consist
// of several hashes. The first identifies the configuration, and later ones its exact bytes, which include fetched JWT keys.
func ReplicaVersion(r *ir.Resource) string {
	if r.Type == ir.TypeRouteConfig || r.Type == ir.TypeListener || r.Type == ir.TypeExtension {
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
