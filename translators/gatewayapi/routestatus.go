package gatewayapi

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// forEachRule calls translate for each rule on each listener, and then sets the route's conditions.
func (l *translation) forEachRule(at []*attachment, rules int, translate func(a *attachment, path string, i int)) {
	all, implemented := l.invalid, false
	for i := range rules {
		l.invalid = conditionState{}
		first, path := len(l.out.Routes), fmt.Sprintf("spec.rules[%d]", i)
		for _, a := range at {
			translate(a, path, i)
		}
		if l.invalid.ok() || slices.ContainsFunc(l.out.Routes[first:], func(f *ir.RouteFragment) bool { return f.Route.Direct == nil }) {
			implemented = true
		}
		if all.ok() {
			all = l.invalid
		} else if !l.invalid.ok() {
			all.message += "; " + l.invalid.message
		}
	}
	l.invalid = all
	l.setRouteConditions(at, implemented)
}

// setRouteConditions sets the conditions of a route at its parents. A route is accepted if at least one rule is implemented.
func (l *translation) setRouteConditions(at []*attachment, implemented bool) {
	const accepted = string(gw.RouteConditionAccepted)
	for i := range l.out.Status.Parents {
		p := &l.out.Status.Parents[i]
		switch {
		case len(p.Conditions) > 0: // the parent does not allow the route
		case !implemented:
			p.Conditions, p.Attached = []ir.Condition{falseCondition(accepted, l.invalid.reason, l.invalid.message)}, nil
		default:
			p.Conditions = []ir.Condition{trueCondition(accepted, string(gw.RouteReasonAccepted), "the route is attached")}
			if !l.invalid.ok() {
				p.Conditions = append(p.Conditions, trueCondition(string(gw.RouteConditionPartiallyInvalid), string(gw.RouteReasonUnsupportedValue), "Dropped Rule: "+l.invalid.message))
			}
		}
		resolved := l.resolved
		if len(at) == 0 {
			resolved = l.resolveUnattached()
		}
		for _, a := range at {
			if why := l.clientCertificateErrors[a.gateway]; why != "" && a.owner.Ref == p.Parent.Ref() {
				resolved.fail(reasonInvalidBackendTLS, why)
			}
		}
		p.Conditions = append(p.Conditions, resolved.condition(string(gw.RouteConditionResolvedRefs), string(gw.RouteReasonResolvedRefs), "all references are resolved"))
	}
}

// resolveUnattached checks the backends of a route that no listener allows. It produces no fragments.
func (l *translation) resolveUnattached() conditionState {
	proto := protocolHTTP
	switch l.o.Spec.(type) {
	case *gw.GRPCRouteSpec:
		proto = protocolGRPC
	case *gw.TLSRouteSpec, *gw.TCPRouteSpec:
		proto = protocolTLS
	case *gw.UDPRouteSpec:
		proto = protocolUDP
	}
	scratch := &translation{f: l.f, o: l.o, v: l.v, out: &ir.Fragments{}, refs: l.refs}
	for _, ref := range referencedBackends(l.o.Spec) {
		scratch.backend(&snapshot.Object{}, "", ref, proto)
	}
	return scratch.resolved
}
