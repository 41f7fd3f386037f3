package policies

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// hostKinds are the kinds whose every object defines a host.
var hostKinds = []snapshot.GroupKind{v3alpha1.KindHost, kinds.KindGateway, kinds.KindListenerSet}

// onlyReports reports whether a denial leaves the object in place. An audit removes nothing, so that route policies also see
// the objects that an admission policy denies.
func (ps *policyState) onlyReports(p *engine.Policy) bool {
	return p.Spec.OnDeny == onDenyReport || ps.point == api.PointAudit
}

// Skipped returns the IDs of the policies that match an object but were not evaluated on it, such as the route policies for an
// HTTPRoute whose Gateway is missing. The object need not be in the snapshot.
func (a *Admitter) Skipped(o *snapshot.Object) (ids []string) {
	if a.state == nil || !Judged(o.GroupKind()) {
		return nil
	}
	hasRoutes := o.IsRoute() && kinds.Known(o.GroupKind())
	hasHosts := slices.Contains(hostKinds, o.GroupKind())
	matching := a.state.selectPolicies(o, "any", func(in engine.Inputs) bool {
		return in.TakesObject(o.Kind) || (in.Routes && hasRoutes) || (in.Hosts && hasHosts)
	})
	decision := cmp.Or(a.Verdict(o.Ref), &Verdict{})
	for _, p := range slices.Concat(matching.platform, matching.tenant, matching.broken) {
		if !slices.Contains(decision.Asked, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// Exceptions returns the valid PolicyExceptions, including expired ones.
func (a *Admitter) Exceptions() []*api.Exception {
	if a.state == nil {
		return nil
	}
	return a.state.exceptions
}

// TenantOwner returns spec.owner of a namespace's Tenant, or "".
func (a *Admitter) TenantOwner(namespace string) string {
	if a.state == nil || a.state.tenancy.Of(namespace) == nil {
		return ""
	}
	return a.state.tenancy.Of(namespace).Spec.Owner
}
