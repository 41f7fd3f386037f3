package confine

import (
	"fmt"
	"path"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeGateway = snapshot.Forbidden.Code("CH-TENANT-030", "Gateway outside the grant",
	"The Tenant has spec.gateways. The object uses another Gateway, or is an Ingress, Mapping or TCPMapping, "+
		"which does not attach to Gateways. A route gets Accepted=False for an unlisted parent, and stays attached to "+
		"the listed ones. A ListenerSet is allowed if its Gateway is listed.",
	"Use a Gateway API route, and name a Gateway from spec.gateways of the Tenant in its parentRefs.")

// limitsGateways reports whether the tenant, which may be nil, can use only listed Gateways.
func limitsGateways(t *tenancy.Tenant) bool { return t != nil && t.Gateways != nil }

// checkGateway returns a violation if o is a Gateway that the tenant may not use, or a ListenerSet of such a Gateway.
func checkGateway(t *tenancy.Tenant, o *snapshot.Object) *violation {
	if !limitsGateways(t) || o == nil {
		return nil
	}
	gateway, field := o.Ref, "metadata.name"
	switch spec := o.Spec.(type) {
	case *gw.GatewaySpec:
	case *gw.ListenerSetSpec:
		gateway, field = gatewayapi.ParentGateway(o, spec), "spec.parentRef"
	default:
		return nil
	}
	if listed(t.Gateways, gateway.Namespace, gateway.Name) {
		return nil
	}
	return &violation{codeGateway, field, fmt.Sprintf("%s is not granted to %s", gateway, t), "use " + grantedGateways(t)}
}

func grantedGateways(t *tenancy.Tenant) string {
	return "a Gateway from spec.gateways of the Tenant: [" + strings.Join(t.Gateways, ", ") + "]"
}

// routesOnGrantedGateways returns the routes of f without those outside the tenant's Gateways, which it reports.
func (c *confinement) routesOnGrantedGateways(f *ir.Fragments) ([]*ir.RouteFragment, []*ir.TCPRouteFragment) {
	tenant, routes, streams := c.owner.Tenant, f.Routes, f.TCPRoutes
	if !limitsGateways(tenant) || len(routes)+len(streams) == 0 {
		return routes, streams
	}
	parents := gatewayapi.ParentRefs(c.object.Spec)
	if len(parents) == 0 { // A Listener resource would serve the route, and it may be public.
		message := fmt.Sprintf("%s is limited to listed Gateways, and kind %s does not attach to a Gateway", tenant, c.object.Kind)
		c.reject(&violation{codeGateway, "kind", message, "use a Gateway API route on " + grantedGateways(tenant)}, "")
		return nil, nil
	}
	for i := range parents {
		parent := gatewayapi.Parent(c.object, &parents[i]).Ref()
		isParent := func(p ir.ParentStatus) bool { return p.Parent.Ref() == parent }
		if f.Status != nil && !slices.ContainsFunc(f.Status.Parents, isParent) {
			continue // another controller serves it
		}
		v := checkGateway(tenant, c.view.Get(parent.GroupKind(), parent.Namespace, parent.Name))
		if v == nil {
			continue
		}
		c.reject(v, fmt.Sprintf("spec.parentRefs[%d]", i))
		c.result.Status = notAccepted(c.result.Status, v.message, isParent)
		sections := parent.String() + "/"
		routes = without(routes, func(r *ir.RouteFragment) bool { return strings.HasPrefix(r.Section, sections) })
		streams = without(streams, func(r *ir.TCPRouteFragment) bool { return strings.HasPrefix(r.Section, sections) })
	}
	return routes, streams
}

// maxSuggestions leaves room for other warnings in the response of the admission webhook.
const maxSuggestions = 3

// suggestGateways adds the tenant's usable Gateways to the warnings about a parent Gateway that does not exist, because a tenant
// may not list the platform's.
func (c *confinement) suggestGateways() {
	for i, d := range c.result.Diagnostics {
		if !c.isAboutMissingGateway(&d) {
			continue
		}
		var similar, others []string
		for o := range c.view.List(api.KindGateway) {
			if o.Assumed { // A command has synthesized it for another parentRef.
				continue
			}
			switch name := o.Namespace + "/" + o.Name; {
			case len(gatewayapi.UsableListeners(c.view, c.grants, c.AmbassadorID, c.object.Ref, o)) == 0:
			case api.DidYouMean(path.Base(d.Detail), []string{o.Name}) != "":
				similar = append(similar, name)
			default:
				others = append(others, name)
			}
		}
		names := slices.Concat(similar, others)
		if len(names) == 0 {
			return
		}
		if len(names) > maxSuggestions {
			names = append(names[:maxSuggestions], "others in the TenantReport")
		}
		c.result.Diagnostics = slices.Clone(c.result.Diagnostics) // They belong to the front end's fragments.
		c.result.Diagnostics[i].Help = "set namespace and name to a Gateway that accepts the tenant's routes: " + strings.Join(names, ", ")
	}
}

func (c *confinement) isAboutMissingGateway(d *snapshot.Diagnostic) bool {
	return d.Code.ID == "CH-GATEWAY-007" && slices.ContainsFunc(gatewayapi.ParentRefs(c.object.Spec), func(ref gw.ParentReference) bool {
		parent := gatewayapi.Parent(c.object, &ref).Ref()
		return parent.GroupKind() == api.KindGateway && d.Detail == parent.String()
	})
}
