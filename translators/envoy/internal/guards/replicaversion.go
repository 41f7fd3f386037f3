package guards

import (
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ReplicaVersion returns the part of a resource's version that is equal on all replicas with the same objects. A version can consist
// of several hashes. The first identifies the configuration, and later ones its exact bytes, which include fetched JWT keys.
func ReplicaVersion(r *ir.Resource) string {
	if r.Type == ir.TypeRouteConfig || r.Type == ir.TypeListener || r.Type == ir.TypeExtension {
		return r.Version[:min(len(r.Version), len(wire.Version(0)))]
	}
	return r.Version
}
