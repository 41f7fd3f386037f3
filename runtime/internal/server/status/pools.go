package status

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// awaitedPool returns the value of Outcome.awaitedPool for an object.
func (o Observation) awaitedPool(s *ir.Status) string {
	if o.ConnectedPools == nil || !api.HasListeners(s.Object.GroupKind()) {
		return ""
	}
	var pool string
	gateway := serving.FindStatus(o.Statuses, cmp.Or(s.Gateway, s.Object))
	if gateway != nil && gateway.Service != nil {
		pool = gateway.Service.Pool
	}
	switch {
	case o.ConnectedPools[pool]:
		return ""
	case pool == "":
		return "the main pool"
	}
	return "pool " + pool
}

// wasProgrammed reports whether a stored status has Programmed=True for the generation. An earlier one may have had another pool.
func wasProgrammed(status map[string]any, generation int64) bool {
	c := meta.FindStatusCondition(parseConditions(status), programmed)
	return c != nil && c.Status == metav1.ConditionTrue && c.ObservedGeneration == generation
}
