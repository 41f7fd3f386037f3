package gatewayapi

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// forEachRule calls translate for each rule on each listener, and then sets the route's conditions.
func (t *translation) forEachRule(attachments []*attachment, rules int, translate func(a *attachment, path string, i int)) {
	all := t.invalid // the errors outside the rules, such as in hostnames
	implemented := false
	isServed := func(f *ir.RouteFragment) bool { return f.Route.Direct == nil }
	for i := range rules {
		t.invalid = conditionState{}
		first := len(t.out.Routes)
		path := fmt.Sprintf("spec.rules[%d]", i)
		for _, a := range attachments {
			translate(a, path, i)
		}
		// A rule with an error counts if some of its routes still forward or redirect.
		if t.invalid.ok() || slices.ContainsFunc(t.out.Routes[first:], isServed) {
			implemented = true
		}
		if all.ok() {
			all = t.invalid
		} else if !t.invalid.ok() {
			all.message += "; " + t.invalid.message
		}
	}
	t.invalid = all
	t.setRouteConditions(attachments, implemented)
}

// setRouteConditions sets the conditions of a route at its parents. A route is accepted if at least one rule is implemented.
func (t *translation) setRouteConditions(attachments []*attachment, implemented bool) {
	const accepted = gw.RouteConditionAccepted
	for i := range t.out.Status.Parents {
		p := &t.out.Status.Parents[i]
		switch {
		case len(p.Conditions) > 0: // the parent does not allow the route
		case !implemented:
			p.Conditions = []ir.Condition{falseCondition(accepted, t.invalid.reason, t.invalid.message)}
			p.Attached = nil
		default:
			p.Conditions = []ir.Condition{trueCondition(accepted, gw.RouteReasonAccepted, "the route is attached")}
			if !t.invalid.ok() {
				message := "Dropped Rule: " + t.invalid.message // Gateway API requires this prefix
				p.Conditions = append(p.Conditions, trueCondition(gw.RouteConditionPartiallyInvalid, gw.RouteReasonUnsupportedValue, message))
			}
		}
		resolved := t.resolved
		if len(attachments) == 0 {
			resolved = t.resolveUnattached()
		}
		for _, a := range attachments {
			if why := t.clientCertificateErrors[a.gateway]; why != "" && a.owner.Ref == p.Parent.Ref() {
				resolved.fail(reasonInvalidBackendTLS, why)
			}
		}
		resolvedRefs := resolved.condition(string(gw.RouteConditionResolvedRefs), string(gw.RouteReasonResolvedRefs), messageResolved)
		p.Conditions = append(p.Conditions, resolvedRefs)
	}
}

// resolveUnattached checks the backends of a route that no listener allows. It produces no fragments.
func (t *translation) resolveUnattached() conditionState {
	proto := protocolHTTP
	switch t.object.Spec.(type) {
	case *gw.GRPCRouteSpec:
		proto = protocolGRPC
	case *gw.TLSRouteSpec, *gw.TCPRouteSpec:
		proto = protocolTLS
	case *gw.UDPRouteSpec:
		proto = protocolUDP
	}
	scratch := t.frontEnd.newTranslation(t.object, t.view)
	noGateway := &snapshot.Object{}
	for _, ref := range referencedBackends(t.object.Spec) {
		scratch.backend(noGateway, "", ref, proto)
	}
	return scratch.resolved
}
