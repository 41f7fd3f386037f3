package preview

import (
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// changesPool reports whether an existing Gateway or GatewayClass gets another pool, and so that pool's source ranges.
func (c *Comparison) changesPool(e *editedObject) bool {
	return e.isModified() && poolOf(e.Old, c.old.Snapshot) != poolOf(e.New, c.now.Snapshot)
}

// poolOf returns the pool of a Gateway or GatewayClass, and "" for the main pool and for other objects.
func poolOf(o *snapshot.Object, s *snapshot.Snapshot) string {
	switch spec := o.Spec.(type) {
	case *gw.GatewayClassSpec:
		if ref := spec.ParametersRef; ref != nil && ref.Kind == "Pool" {
			return ref.Name
		}
	case *gw.GatewaySpec:
		name := string(spec.GatewayClassName)
		if class := s.Get(api.KindGatewayClass, "", name); class != nil && !class.Assumed {
			return poolOf(class, s)
		}
		// The chart creates the classes, so a repository usually has only their names.
		_, pool, _ := strings.Cut(name, "-pool-")
		return pool
	}
	return ""
}
