// Package teamview adds to TenantReports the facts that a team cannot read with kubectl: the Gateways and IngressClasses that it
// can use, the platform's settings and policies that apply to it, and the results of policies for its objects.
//
// Every member reads the report, so it must name no other team, and have no value that could be a credential or an address.
package teamview

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Input is the state of an installation.
type Input struct {
	// ID is its ambassador_id.
	ID     string
	Result *translators.Result
	// Policies may be nil.
	Policies   *engine.Set
	Exceptions []*policy.Exception
	// Findings are the diagnostics of all stages.
	Findings []snapshot.Diagnostic
	// Addresses has those of each Gateway's status.
	Addresses map[snapshot.Ref][]string
}

// Builder caches the inherited settings of each tenant. Its zero value is ready for use.
type Builder struct {
	byTenant map[string]*inheritance
	// Described counts the routes whose settings were computed.
	Described int
}

// Complete adds to the reports that tenantreport.Build has returned for the same result.
func (b *Builder) Complete(reports map[string]tenantreport.Report, in Input) {
	if len(reports) == 0 {
		b.byTenant = nil
		return
	}
	grants := in.Result.Intermediate.Grants
	view := snapshot.NewView(in.Result.Admitted)
	byOwner := map[tenancy.Owner][]*snapshot.Object{}
	for o := range view.List(api.KindGateway) {
		owner := grants.Owner(o.Namespace)
		byOwner[owner] = append(byOwner[owner], o)
	}
	classes := ingressClasses(view, in.ID)
	policies := platformPolicies(in.Policies)
	b.update(in.Result)
	for namespace, r := range reports {
		owner := grants.Owner(namespace)
		r.Gateways = in.usableGateways(namespace, slices.Concat(byOwner[tenancy.Owner{Platform: true}], byOwner[owner]))
		if owner.Tenant.Gateways == nil { // With that list, the tenant's Ingresses are rejected.
			r.IngressClasses = classes
		}
		if inherits := b.byTenant[r.Tenant]; inherits != nil {
			r.Inherited = inherits.settings
		}
		r.Policies = matchingPolicies(policies, r.Tenant, in.Result.Snapshot.Get(snapshot.KindNamespace, "", namespace))
		reports[namespace] = r
	}
	in.addFindings(reports)
}

func (in Input) usableGateways(namespace string, candidates []*snapshot.Object) (usable []tenantreport.Gateway) {
	view := snapshot.NewView(in.Result.Admitted)
	for _, o := range candidates {
		status := serving.FindStatus(in.Result.Statuses, o.Ref)
		if status == nil || isRejected(status.Conditions) {
			continue
		}
		gateway := tenantreport.Gateway{Name: o.Namespace + "/" + o.Name, Addresses: in.Addresses[o.Ref]}
		for _, l := range gatewayapi.UsableListeners(view, in.Result.Intermediate.Grants, in.ID, snapshot.Ref{Namespace: namespace}, o) {
			if acceptsRoutes(status, l.Name) {
				gateway.Listeners = append(gateway.Listeners, publishedListener(&l))
			}
		}
		if len(gateway.Listeners) > 0 {
			usable = append(usable, gateway)
		}
	}
	return usable
}

func publishedListener(l *gw.Listener) tenantreport.Listener {
	out := tenantreport.Listener{Name: l.Name, Port: l.Port, Protocol: l.Protocol, Hostname: l.Hostname}
	if l.AllowedRoutes != nil {
		for _, k := range l.AllowedRoutes.Kinds {
			out.Kinds = append(out.Kinds, k.Kind)
		}
	}
	return out
}

func acceptsRoutes(gateway *ir.Status, listener gw.SectionName) bool {
	return slices.ContainsFunc(gateway.Listeners, func(l ir.ListenerStatus) bool {
		return l.Name == string(listener) && len(l.SupportedKinds) > 0 && !isRejected(l.Conditions)
	})
}

func isRejected(conditions []ir.Condition) bool {
	return slices.ContainsFunc(conditions, func(c ir.Condition) bool { return c.Type == "Accepted" && !c.True })
}

// ingressClasses returns the classes with which an Ingress belongs to the installation.
func ingressClasses(v *snapshot.View, id string) (names []string) {
	const format = `{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
		"metadata": {"name": "probe", "annotations": {%q: %q}}, "spec": {"ingressClassName": %q}}`
	for class := range v.List(ingress.KindClass) {
		probe, _ := api.Decode(fmt.Appendf(nil, format, installation.Annotation, id, class.Name), snapshot.Source{}, nil)
		if probe != nil && ingress.Ours(probe, id, v) {
			names = append(names, class.Name)
		}
	}
	return names
}

func platformPolicies(set *engine.Set) (policies []*engine.Policy) {
	if set == nil {
		return nil
	}
	for _, p := range set.Policies {
		if p.Tenant == "" && !isUnloadedSource(p) {
			policies = append(policies, p)
		}
	}
	return policies
}

// isUnloadedSource reports whether the ID of a policy is the path or URL of a source that did not load.
func isUnloadedSource(p *engine.Policy) bool { return p.Broken != nil && p.Object == nil }

// matchingPolicies returns the IDs of the policies that can match an object in a tenant's namespace. It ignores kinds and labels,
// so that the list also covers the team's next object, and does not change with its edits.
func matchingPolicies(policies []*engine.Policy, tenant string, namespace *snapshot.Object) (ids []string) {
	object := &snapshot.Object{Ref: snapshot.Ref{Namespace: namespace.Name}}
	for _, p := range policies {
		m := &p.Spec.Match
		place := policy.Match{Namespaces: m.Namespaces, ExcludedNamespaces: m.ExcludedNamespaces, Tenants: m.Tenants}
		if place.Takes(object, tenant) && m.TakesNamespace(object, namespace.Labels) {
			ids = append(ids, p.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
