package routepolicy

import (
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// status reports the Accepted condition for each ancestor, as Gateway API's policy attachment specifies (GEP-713).
func (t *translation) status(spec *v1alpha1.RoutePolicySpec) {
	o := t.object
	status := &ir.Status{Object: o.Ref, APIVersion: o.APIVersion, Generation: o.Generation}
	t.out.Status = status
	if len(spec.TargetRefs) == 0 {
		status.Parents = []ir.ParentStatus{t.ownAncestor()}
	}
	settings := traffic.Paths(spec)
	for i, ref := range spec.TargetRefs {
		kind := snapshot.GroupKind{Group: ref.Group, Kind: ref.Kind}
		var target *snapshot.Object
		if slices.Contains(targetKinds, kind) {
			target = t.view.Get(kind, o.Namespace, ref.Name)
		}
		accepted := t.accepted(i, ref, target, settings)
		self := ir.ParentRef{Group: ref.Group, Kind: ref.Kind, Namespace: o.Namespace, Name: ref.Name, SectionName: ref.SectionName}
		for _, a := range t.ancestors(self, target) {
			a.Conditions = []ir.Condition{accepted}
			if j := slices.IndexFunc(status.Parents, func(p ir.ParentStatus) bool { return p.Parent == a.Parent }); j < 0 {
				status.Parents = append(status.Parents, a)
			} else if !accepted.True {
				status.Parents[j] = a
			}
		}
	}
}

// ownAncestor holds the condition of a policy without targets. The compiler replaces it if a route names the policy or is selected.
func (t *translation) ownAncestor() ir.ParentStatus {
	o := t.object
	self := ir.ParentRef{Group: o.Group, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
	if id := t.options.AmbassadorID; id != "default" {
		self.SectionName = id // each installation has its own entry
	}
	c := ir.Condition{Type: string(gw.PolicyConditionAccepted), Reason: string(gw.PolicyReasonTargetNotFound), Message: targets.UnusedMessage}
	if t.policy.Closed || o.Withheld {
		c.Reason, c.Message = string(gw.PolicyReasonInvalid), "the policy is rejected"
	}
	return ir.ParentStatus{Parent: self, Controller: gatewayapi.Controllers[0], Conditions: []ir.Condition{c}}
}

func (t *translation) accepted(i int, ref v1alpha1.TargetRef, target *snapshot.Object, settings []string) ir.Condition {
	condition := func(reason gw.PolicyConditionReason, message string) ir.Condition {
		return ir.Condition{Type: string(gw.PolicyConditionAccepted), True: reason == gw.PolicyReasonAccepted, Reason: string(reason), Message: message}
	}
	notFound := func(field, message string) ir.Condition {
		d := t.object.About(snapshot.Warning, targets.CodeTarget, index("spec.targetRefs", i)+field, message, targets.CodeTarget.Cure)
		if target == nil {
			d.Detail = snapshot.Ref{Group: ref.Group, Kind: ref.Kind, Namespace: t.object.Namespace, Name: ref.Name}.String()
		}
		t.add(d)
		return condition(gw.PolicyReasonTargetNotFound, message)
	}
	switch {
	case t.policy.Closed:
		return condition(gw.PolicyReasonInvalid, closedMessage)
	case t.object.Withheld:
		return condition(gw.PolicyReasonInvalid, "the policy is rejected and has no effect")
	case targets.IsCustom(ref): // Package targets reports one without routes.
	case target == nil:
		return notFound(".name", fmt.Sprintf("%s %s/%s does not exist or was rejected", ref.Kind, t.object.Namespace, ref.Name))
	case ingress.IsCanary(target):
		return notFound(".name", fmt.Sprintf("%s is a canary, so only the policies of its main Ingress apply", target.Ref))
	case ref.SectionName != "" && !hasSection(target, gw.SectionName(ref.SectionName)):
		return notFound(".sectionName", fmt.Sprintf("%s has no rule or listener named %q", target.Ref, ref.SectionName))
	}
	switch lost := t.conflicts(ref, settings); {
	case len(lost) == 0:
		return condition(gw.PolicyReasonAccepted, "the policy is attached")
	case len(lost) == len(settings) && len(t.policy.Guards)+len(t.policy.Skip) == 0 && !accumulates(t.policy.Settings):
		return condition(gw.PolicyReasonConflicted, strings.Join(lost, "; "))
	default:
		return condition(gw.PolicyReasonAccepted, "the policy is attached, except for "+strings.Join(lost, "; "))
	}
}

func hasSection(target *snapshot.Object, name gw.SectionName) bool {
	switch spec := target.Spec.(type) {
	case *gw.HTTPRouteSpec:
		return slices.ContainsFunc(spec.Rules, func(r gw.HTTPRouteRule) bool { return policyfield.ValueOr(r.Name, "") == name })
	case *gw.GRPCRouteSpec:
		return slices.ContainsFunc(spec.Rules, func(r gw.GRPCRouteRule) bool { return policyfield.ValueOr(r.Name, "") == name })
	case *gw.TCPRouteSpec:
		return slices.ContainsFunc(spec.Rules, func(r gw.TCPRouteRule) bool { return policyfield.ValueOr(r.Name, "") == name })
	case *gw.TLSRouteSpec:
		return slices.ContainsFunc(spec.Rules, func(r gw.TLSRouteRule) bool { return policyfield.ValueOr(r.Name, "") == name })
	case *gw.UDPRouteSpec:
		return slices.ContainsFunc(spec.Rules, func(r gw.UDPRouteRule) bool { return policyfield.ValueOr(r.Name, "") == name })
	}
	return slices.ContainsFunc(api.Listeners(target), func(l gw.Listener) bool { return l.Name == name })
}

// ancestors returns the parents of a Gateway API route, and any other target itself. It leaves out those of other installations.
func (t *translation) ancestors(self ir.ParentRef, target *snapshot.Object) (out []ir.ParentStatus) {
	if target == nil {
		return []ir.ParentStatus{{Parent: self, Controller: gatewayapi.Controllers[0]}}
	}
	if name := t.controller(target); name != "" {
		return []ir.ParentStatus{{Parent: self, Controller: name}}
	}
	for _, ref := range gatewayapi.ParentRefs(target.Spec) {
		parent := gatewayapi.Parent(target, &ref)
		if name := t.controller(t.get(parent.Ref())); name != "" {
			out = append(out, ir.ParentStatus{Parent: parent, Controller: name})
		}
	}
	return out
}

func (t *translation) get(ref snapshot.Ref) *snapshot.Object {
	return t.view.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// controller returns the name under which this installation serves an ancestor, or "". o may be nil.
func (t *translation) controller(o *snapshot.Object) string {
	if o == nil {
		return ""
	}
	switch spec := o.Spec.(type) {
	case *gw.GatewaySpec:
		if gatewayapi.OwnershipOf(o, &t.options, t.view) == gatewayapi.Adopted {
			return gatewayapi.Controllers[0] // no other controller writes the status of a RoutePolicy
		}
		if class := t.view.Get(api.KindGatewayClass, "", string(spec.GatewayClassName)); class != nil {
			return gatewayapi.Ours(class, t.options.AmbassadorID)
		}
	case *gw.ListenerSetSpec:
		if parent, ok := api.GatewayOf(o); ok {
			return t.controller(t.get(parent))
		}
	default:
		if t.emissary.Owns(o) || o.GroupKind() == ingress.Kind && ingress.Ours(o, t.options.AmbassadorID, t.view) {
			return gatewayapi.Controllers[0]
		}
	}
	return ""
}
