package policies

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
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
	matching := a.state.selectPolicies(o, "any", func(in engine.Inputs) bool { return suppliesInput(o, in) })
	decision := cmp.Or(a.Verdict(o.Ref), &Verdict{})
	for _, p := range slices.Concat(matching.platform, matching.tenant, matching.broken) {
		if !slices.Contains(decision.Asked, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// suppliesInput reports whether a policy with the inputs can receive the object, or its routes or hosts.
func suppliesInput(o *snapshot.Object, in engine.Inputs) bool {
	asRoute := in.Routes && o.IsRoute() && kinds.Known(o.GroupKind())
	asHost := in.Hosts && slices.Contains(hostKinds, o.GroupKind())
	return in.TakesObject(o.Kind) || asRoute || asHost
}

// Exceptions returns the valid PolicyExceptions, including expired ones. It is safe for concurrent use.
func (a *Admitter) Exceptions() []*api.Exception {
	return *cmp.Or(a.exceptions.Load(), new([]*api.Exception))
}

// Violation is one result of a policy for an object.
type Violation struct {
	// Hosts and Path are empty unless the result is about a route.
	Hosts []string
	Path  string
	// Exception covers the result, or is nil.
	Exception *api.Exception
}

// Violations returns the results of a policy for an object, its routes and its hosts.
func (a *Admitter) Violations(r snapshot.Ref, policy string) (out []Violation) {
	e := a.objects[r]
	if e == nil {
		return nil
	}
	add := func(results []engine.Result, input []byte) {
		for _, result := range results {
			if result.Policy.ID == policy {
				extent := effective.ExtentOf(input)
				x, _ := a.state.exceptionFor(result.Policy, e.object, input, a.options.Now())
				out = append(out, Violation{extent.Hosts, cmp.Or(extent.Match, &effective.Match{}).Path, x})
			}
		}
	}
	add(e.results, nil)
	for _, route := range cmp.Or(a.guardrails.decisionOn(e.object), &routeDecision{}).evaluations {
		add(a.state.withoutUnchecked(&route, route.answer).Results, route.JSON)
	}
	return out
}

// TenantOwner returns spec.owner of a namespace's Tenant, or "". It is safe for concurrent use, and a may be nil.
func (a *Admitter) TenantOwner(namespace string) string {
	if t := a.tenantOf(namespace); t != nil {
		return t.Spec.Owner
	}
	return ""
}

// Tenancy returns the Tenants of the last Admit, or nil. It is safe for concurrent use.
func (a *Admitter) Tenancy() *api.Tenancy { return a.tenants.Load() }

func (a *Admitter) tenantOf(namespace string) *api.Tenant {
	if a == nil {
		return nil
	}
	tenants := a.tenants.Load()
	if tenants == nil {
		return nil
	}
	return tenants.Of(namespace)
}
