package evaluate

import (
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
)

// awaitedClosures returns a warning for each further object that maxRouteHeapMiB closes once the listeners have their Secrets.
func awaitedClosures(r *translators.Result) (warnings []snapshot.Diagnostic, err error) {
	if r.Intermediate.Grants == nil {
		return nil, nil
	}
	var estimator assume.HeapEstimator
	later, err := estimator.WeighWithCertificates(r, r.Intermediate.Grants.Tenants...)
	if later == nil {
		return nil, err
	}
	isReported := map[snapshot.Ref]bool{}
	for _, d := range r.Diagnostics {
		if d.Code == tenancy.CodeRouteHeap {
			isReported[d.Object] = true
		}
	}
	for _, d := range later.Diagnostics {
		if d.Code == tenancy.CodeRouteHeap && !isReported[d.Object] {
			d.Severity = snapshot.Warning
			d.Message = "once the missing Secrets of the tenant's listeners exist: " + d.Message
			warnings = append(warnings, d)
		}
	}
	return warnings, nil
}
