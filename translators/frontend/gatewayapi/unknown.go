package gatewayapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// An unknown field of a Gateway or ListenerSet may be a misspelled guard, or one from a later Gateway API version, such as
// listeners[].filters. So the listeners that it covers fail closed.

const unknownFieldHelp = "correct or remove the field; a RoutePolicy can guard a listener"

// selectsNetwork reports whether an unknown field could decide on which network the Gateway is reachable.
func selectsNetwork(field string) bool {
	return strings.HasPrefix(field, "spec.addresses[") || strings.HasPrefix(field, "spec.infrastructure.")
}

// rejectUnknownNetwork keeps a Gateway that may ask for a private network from getting an address or a load balancer.
func (g *gatewayPlan) rejectUnknownNetwork() {
	for _, field := range slices.Sorted(maps.Keys(g.object.Undecoded)) {
		// On the default listeners, only closeForUnknownGuard applies, because an Ingress for / would get the requests of its routes.
		if selectsNetwork(field) && !g.adopted && !g.servesIngresses {
			g.accepted.fail(string(gw.GatewayReasonInvalid), field+" is not supported and could restrict access")
		}
	}
}

// unknownGuard describes the first unknown field that covers a listener of owner, or returns "". The listener is at path.
func unknownGuard(gateway, owner *snapshot.Object, path string, protocol gw.ProtocolType, adopted bool) string {
	for _, o := range []*snapshot.Object{owner, gateway} {
		for _, field := range slices.Sorted(maps.Keys(o.Undecoded)) {
			covers := true
			switch {
			case strings.HasPrefix(field, "spec.listeners["):
				covers = o == owner && strings.HasPrefix(field, path)
			case strings.HasPrefix(field, "spec.tls."):
				covers = protocol == gw.HTTPSProtocolType || protocol == gw.TLSProtocolType
			case selectsNetwork(field):
				covers = !adopted // see adoptedPlan
			}
			if covers {
				return fmt.Sprintf("%s of %s is not supported and could restrict access", field, o.Ref)
			}
		}
	}
	return ""
}

// closeForUnknownGuard closes a listener that an unknown field covers. Its hostname does not fall through to a wildcard
// listener.
func (t *translation) closeForUnknownGuard(g *gatewayPlan, s *section, f *ir.SectionFragment) {
	reason := unknownGuard(g.object, t.object, s.plan.path, s.plan.spec.Protocol, g.adopted)
	if reason == "" {
		return
	}
	s.accepted.fail(string(gw.ListenerReasonUnsupportedValue), reason)
	t.fail(codeUnknownGuard, s.plan.path, reason+"; listener "+f.Listener+" fails closed", unknownFieldHelp)
	if f.HTTP == nil {
		f.Closed = reason
	}
	// As a policy, the closure also reaches the tenants' listeners that inherit the guards of this one.
	closed := ir.Attachment{Target: t.object.Ref, Section: f.Listener, Policy: &ir.RoutePolicy{Origin: t.object, Closed: true}}
	t.out.Attachments = append(t.out.Attachments, closed)
}

// reportUnknownGuard warns if the route is attached to a listener that closeForUnknownGuard closes.
func (t *translation) reportUnknownGuard(path string, a *attachment, adopted bool) {
	if a.gateway.Undecoded == nil && a.owner.Undecoded == nil {
		return
	}
	reason := unknownGuard(a.gateway, a.owner, fmt.Sprintf("spec.listeners[%d]", a.index), a.spec.Protocol, adopted)
	if reason != "" {
		t.warn(codeUnknownGuard, path, fmt.Sprintf("%s, so this route fails closed on listener %s", reason, a.spec.Name), unknownFieldHelp)
	}
}
