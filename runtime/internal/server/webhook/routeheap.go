package webhook

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
)

// raisedExcess returns an error if a team's edit takes its routes further above their Tenant's maxRouteHeapMiB, and otherwise nil.
// The closed objects cannot show that: the edit can be of a RoutePolicy, or leave the same objects closed.
func (w *workspace) raisedExcess(e Edit, edited *translators.Result) (*snapshot.Diagnostic, error) {
	base := w.base
	grants := edited.Intermediate.Grants
	if e.Deletion || !grants.Enforced() {
		return nil, nil
	}
	tenant := grants.Owner(e.Object.Namespace).Tenant
	if tenant == nil {
		return nil, nil
	}
	if excessOf(edited, tenant) > excessOf(base, tenant) {
		return excessError(e, edited, tenant, "with this change"), nil
	}
	after, err := w.heapEstimator.WeighWithCertificates(edited, tenant)
	if after == nil || excessOf(after, tenant) == 0 {
		return nil, err
	}
	// The next estimate can reuse the memory of these diagnostics.
	raised := excessError(e, after, tenant, "with this change, and once the missing Secrets of the tenant's listeners exist")
	before, err := w.heapEstimator.WeighWithCertificates(base, tenant)
	if err != nil || excessOf(after, tenant) <= excessOf(cmp.Or(before, base), tenant) {
		return nil, err
	}
	return raised, nil
}

func excessOf(r *translators.Result, tenant *tenancy.Tenant) int64 {
	return r.Intermediate.RouteHeap[tenant.Name].Excess()
}

func excessError(e Edit, edited *translators.Result, tenant *tenancy.Tenant, when string) *snapshot.Diagnostic {
	heap := edited.Intermediate.RouteHeap[tenant.Name]
	closed := slices.DeleteFunc(slices.Clone(edited.Diagnostics), func(d snapshot.Diagnostic) bool {
		return d.Code != tenancy.CodeRouteHeap || !slices.Contains(tenant.Namespaces, d.Object.Namespace)
	})
	message := fmt.Sprintf("%s, the routes of %s need %s", when, tenant, heap)
	if len(closed) > 0 {
		shown := closed[max(0, slices.IndexFunc(closed, func(d snapshot.Diagnostic) bool { return d.Object == e.Object.Ref }))]
		message += fmt.Sprintf("; %s would respond with 503, and needs the most for %s", shown.Object, shown.Detail)
	}
	return new(e.Object.About(snapshot.Error, tenancy.CodeRouteHeap, "", message, heap.Help()))
}
