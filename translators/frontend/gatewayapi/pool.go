package gatewayapi

import (
	"cmp"
	"fmt"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// kindPool is the kind with which a GatewayClass names a pool of Envoy pods. It has no objects: the main Service lists the pools.
// Releases without pools reject a class with parameters, but would ignore an annotation and serve its Gateways from the main pods.
var kindPool = snapshot.GroupKind{Group: "chancery.dev", Kind: "Pool"}

// poolOf returns the pool of a class, or "" for the main pool. ok is false if the class has other parameters.
func poolOf(class *gw.GatewayClassSpec) (pool string, ok bool) {
	ref := class.ParametersRef
	if ref == nil {
		return "", true
	}
	kind := snapshot.GroupKind{Group: string(ref.Group), Kind: string(ref.Kind)}
	return ref.Name, kind == kindPool && ref.Name != "" && ref.Namespace == nil
}

// assignPool gives a Gateway the pool of its class, which must be accepted.
func (g *gatewayPlan) assignPool(v *snapshot.View) {
	class := v.Get(api.KindGatewayClass, "", string(g.spec.GatewayClassName))
	g.pool, _ = poolOf(class.Spec.(*gw.GatewayClassSpec))
	if g.pool != "" {
		// It waits for a Service even if none is provisioned, because the main Service could route to its ports as written.
		g.service = cmp.Or(g.services, &Services{}).ownName(g.object)
	}
}

// unreachablePool returns why no Service can select the Gateway's pool, or "".
func (g *gatewayPlan) unreachablePool() string {
	if g.pool == "" || g.services != nil {
		return ""
	}
	return fmt.Sprintf("a Gateway of pool %q receives requests only in an installation that gives each Gateway a Service", g.pool)
}
