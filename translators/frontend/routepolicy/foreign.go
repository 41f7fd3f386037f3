package routepolicy

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	foreignTargetKinds = []snapshot.GroupKind{
		api.KindGateway, api.KindListenerSet, api.KindHTTPRoute, api.KindGRPCRoute, api.KindTCPRoute, api.KindTLSRoute, api.KindUDPRoute,
	}
	// gatewayPodLabels name the Gateway of a pod, so an Istio selector with one of them targets that Gateway.
	gatewayPodLabels = []string{"gateway.networking.k8s.io/gateway-name", "istio.io/gateway-name"}
)

// foreignSpec has the fields with which the policies of other gateways choose their targets.
type foreignSpec struct {
	TargetRef, TargetRefs, TargetSelectors foreignTargets
	Selector                               *metav1.LabelSelector
}

// foreignTargets is a list of targets. A single target is read as a list, so that this mistake does not open its routes.
type foreignTargets []foreignTarget

// UnmarshalJSON keeps the fields that it can read, and never fails.
func (list *foreignTargets) UnmarshalJSON(text []byte) error {
	if text[0] == '{' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	_ = json.Unmarshal(text, (*[]foreignTarget)(list)) // An unreadable target is reported as one that matches nothing.
	return nil
}

// foreignTarget is a reference or a selector.
type foreignTarget struct {
	Group, Kind, Namespace, Name, SectionName string
	metav1.LabelSelector
	Namespaces struct {
		From     string
		Selector *metav1.LabelSelector
	}
}

// kinds returns the kind of the target, or nothing if it is not a route or a parent of routes. It ignores letter case, and accepts
// the experimental name XListenerSet.
func (t *foreignTarget) kinds() []snapshot.GroupKind {
	group := strings.Replace(cmp.Or(t.Group, api.KindGateway.Group), ".x-k8s.", ".k8s.", 1)
	return slices.DeleteFunc(slices.Clone(foreignTargetKinds), func(k snapshot.GroupKind) bool {
		return k.Group != group || !strings.EqualFold(k.Kind, strings.TrimPrefix(t.Kind, "X"))
	})
}

// foreignPolicy attaches a closed policy to the targets of another gateway's guards. The compiler removes it from each route that
// a RoutePolicy guards, and reports the routes that stay closed.
func (f *FrontEnd) foreignPolicy(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	policy := &ir.RoutePolicy{Origin: o, Closed: true, Guards: foreignGuards(o)}
	if policy.Guards == nil && targets.IsStandIn(o) {
		policy.Guards = []ir.PolicyGuard{{}} // The Wasm module may know of a restriction that Chancery does not.
	}
	if policy.Guards == nil || o.Root().Namespace != o.Namespace {
		return nil
	}
	var doc struct{ Spec foreignSpec }
	out := &ir.Fragments{}
	_ = json.Unmarshal(o.Raw, &doc) // The other fields are still decoded.
	if targets.IsStandIn(o) && o.GroupKind() == api.KindSecurityPolicy {
		doc.Spec.ignoreGroups() // It can target only the Gateway API, so another group is a typo.
	}
	warn := func(problem string) {
		out.Diagnostics = append(out.Diagnostics, o.About(snapshot.Warning, targets.CodeTarget, "spec", problem+", so Chancery blocks no route for it",
			"correct the target, or guard the routes with a RoutePolicy"))
	}
	// An Istio policy without a target covers the pods of its namespace, which includes those of its Gateways.
	untargeted := len(doc.Spec.references())+len(doc.Spec.TargetSelectors) == 0
	if untargeted && (o.GroupKind() != api.KindAuthorizationPolicy || doc.Spec.Selector == nil && hasGateway(o.Namespace, v)) {
		warn("the policy has a guard but names no target")
	}
	placed := inSourceNamespace(o)
	attach := func(target snapshot.Ref, section string) {
		out.Attachments = append(out.Attachments, ir.Attachment{Target: target, Section: section, Policy: policy})
	}
	for _, t := range doc.Spec.references() {
		for _, k := range t.kinds() {
			if t.Namespace != "" && t.Namespace != placed.Namespace {
				continue
			}
			target := snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: placed.Namespace, Name: t.Name}
			attach(target, t.SectionName)
			if v.Get(k, placed.Namespace, t.Name) == nil {
				warn("the target " + target.String() + " does not exist")
			}
		}
	}
	for _, t := range doc.Spec.TargetSelectors {
		for _, target := range f.selected(placed, &t, v) {
			attach(target, t.SectionName)
		}
	}
	if len(out.Diagnostics) == 0 {
		out.Diagnostics = f.warnUnresolved(o, out.Attachments, v)
	}
	return out
}

// inSourceNamespace returns a copy of a policy with the default namespace, which an object of an unknown kind lacks in a file.
func inSourceNamespace(o *snapshot.Object) *snapshot.Object {
	placed := *o
	placed.Namespace = targets.SourceNamespace(o)
	return &placed
}

func hasGateway(namespace string, v *snapshot.View) bool {
	for range v.ListIn(api.KindGateway, namespace) {
		return true
	}
	return false
}

func (s *foreignSpec) ignoreGroups() {
	for _, list := range []foreignTargets{s.TargetRef, s.TargetRefs, s.TargetSelectors} {
		for i := range list {
			list[i].Group = ""
		}
	}
}

func (s *foreignSpec) references() []foreignTarget {
	refs := slices.Concat(s.TargetRefs, s.TargetRef)
	for _, label := range gatewayPodLabels {
		if s.Selector != nil && s.Selector.MatchLabels[label] != "" {
			refs = append(refs, foreignTarget{Kind: api.KindGateway.Kind, Name: s.Selector.MatchLabels[label]})
		}
	}
	return refs
}

// selected returns the objects that a selector matches, in a stable order.
func (f *FrontEnd) selected(policy *snapshot.Object, t *foreignTarget, v *snapshot.View) (refs []snapshot.Ref) {
	selector := parseForeignSelector(&t.LabelSelector)
	for _, k := range t.kinds() {
		candidates := v.ListIn(k, policy.Namespace)
		if t.Namespaces.From != "" && t.Namespaces.From != "Same" {
			candidates = v.List(k)
		}
		for o := range candidates {
			if selector.Matches(labels.Set(o.Labels)) && f.reaches(policy, t, o.Ref, v) {
				refs = append(refs, o.Ref)
			}
		}
	}
	slices.SortFunc(refs, snapshot.Ref.Compare)
	return refs
}

// parseForeignSelector ignores invalid expressions, so that an error does not remove the guard from a route.
func parseForeignSelector(s *metav1.LabelSelector) labels.Selector {
	if selector, err := metav1.LabelSelectorAsSelector(s); err == nil {
		return selector
	}
	return labels.SelectorFromValidatedSet(s.MatchLabels)
}

// reaches reports whether a selector covers the target's namespace. Outside its own namespace, the policy must belong to the
// platform or have a ReferenceGrant.
func (f *FrontEnd) reaches(policy *snapshot.Object, t *foreignTarget, target snapshot.Ref, v *snapshot.View) bool {
	own := target.Namespace == policy.Namespace
	switch t.Namespaces.From {
	case "All":
	case "Selector":
		namespace := v.Get(snapshot.KindNamespace, "", target.Namespace)
		if namespace != nil && !parseForeignSelector(t.Namespaces.Selector).Matches(labels.Set(namespace.Labels)) {
			return false
		}
	default:
		return own
	}
	return own || f.IsPlatform(policy.Namespace) || gatewayapi.MayRefer(v, policy, target)
}
