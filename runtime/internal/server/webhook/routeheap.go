package webhook

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
)

// raisedExcess returns an error if a team's edit takes its routes further above their Tenant's maxRouteHeapMiB, and otherwise nil.
// The closed objects cannot show that: the edit can be of a RoutePolicy, or leave the same objects closed.
func raisedExcess(e Edit, base, edited *translators.Result) *snapshot.Diagnostic {
	grants := edited.Intermediate.Grants
	if e.Deletion || !grants.Enforced() {
		return nil
	}
	tenant := grants.Owner(e.Object.Namespace).Tenant
	if tenant == nil {
		return nil
	}
	heap := edited.Intermediate.RouteHeap[tenant.Name]
	if heap.Excess() <= base.Intermediate.RouteHeap[tenant.Name].Excess() {
		return nil
	}
	closed := slices.DeleteFunc(slices.Clone(edited.Diagnostics), func(d snapshot.Diagnostic) bool {
		return d.Code != tenancy.CodeRouteHeap || grants.Owner(d.Object.Namespace).Tenant != tenant
	})
	message := fmt.Sprintf("with this change, the routes of %s need %s", tenant, heap)
	if len(closed) > 0 {
		shown := closed[max(0, slices.IndexFunc(closed, func(d snapshot.Diagnostic) bool { return d.Object == e.Object.Ref }))]
		message += fmt.Sprintf("; %s would respond with 503, and needs the most for %s", shown.Object, shown.Detail)
	}
	return new(e.Object.About(snapshot.Error, tenancy.CodeRouteHeap, "", message, tenancy.HelpRouteHeap))
}
