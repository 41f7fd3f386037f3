package losttarget

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// target is an object that a RoutePolicy applies to, or one of its rules or listeners.
type target struct {
	Object  snapshot.Ref `json:"object"`
	Section string       `json:"section,omitempty"`
}

func (t target) String() string {
	if t.Section == "" {
		return t.Object.String()
	}
	return fmt.Sprintf("section %q of %s", t.Section, t.Object)
}

// binding connects a RoutePolicy with one of its targets.
type binding struct {
	Policy snapshot.Ref `json:"policy"`
	Target target       `json:"target"`
}

func (b binding) compare(other binding) int {
	return cmp.Or(b.Policy.Compare(other.Policy), b.Target.Object.Compare(other.Target.Object), strings.Compare(b.Target.Section, other.Target.Section))
}

func sortedBindings[T any](m map[binding]T) []binding {
	return slices.SortedFunc(maps.Keys(m), binding.compare)
}

// The ways in which a policy is bound to a target. The values are stored.
const (
	byReference  = "targetRefs"
	byAnnotation = "annotation"
	bySelector   = "targetSelectors"
)

func (in *Round) isBound(l *record) bool { return len(in.boundPolicies(l)) > 0 }

// boundPolicies returns the policies of the round that guard a recorded target.
func (in *Round) boundPolicies(l *record) []*ir.RoutePolicy {
	return slices.DeleteFunc(in.successors(l.Policy, l.Source), func(p *ir.RoutePolicy) bool { return !in.binds(p, l) })
}

// binds reports whether the policy still asks to guard the target. Ending the binding is how an operator opens the requests:
// GET /admin stays closed after its route is deleted, until that route is also removed from targetRefs.
func (in *Round) binds(policy *ir.RoutePolicy, l *record) bool {
	if !mayInherit(policy, l) || object.Recreated(l.PolicyUID, policy.Origin.Root().UID) {
		return false
	}
	if l.Awaits != nil {
		return true
	}
	o := in.existing(l.Target.Object)
	switch l.By {
	case byReference:
		return refersTo(policy, l.Target)
	case byAnnotation: // A deleted route never withdrew its annotation.
		return o == nil || namesPolicy(o, l.Policy)
	}
	if o == nil { // Nor did it remove its labels.
		return slices.ContainsFunc(specOf(policy).TargetSelectors, func(s v1alpha1.TargetSelector) bool {
			return matchesLabels(s, l.Labels) && in.coversTenant(s, l)
		})
	}
	return len(specOf(policy).TargetSelectors) > 0 && !isRelabeled(policy, l.Labels, o.Labels)
}

func matchesLabels(s v1alpha1.TargetSelector, set labels.Set) bool {
	selector, err := metav1.LabelSelectorAsSelector(&metav1.LabelSelector{MatchLabels: s.MatchLabels, MatchExpressions: s.MatchExpressions})
	return err != nil || selector.Matches(set) // An invalid selector could mean any route.
}

// isRelabeled reports whether a label changed that the policy's selectors read. Other labels do not count: a Helm release that
// detaches the route for /admin also changes helm.sh/chart, and GET /admin must still be closed.
func isRelabeled(policy *ir.RoutePolicy, was, now map[string]string) bool {
	var keys []string
	for _, s := range specOf(policy).TargetSelectors {
		keys = slices.AppendSeq(keys, maps.Keys(s.MatchLabels))
		for _, requirement := range s.MatchExpressions {
			keys = append(keys, requirement.Key)
		}
	}
	return slices.ContainsFunc(keys, func(key string) bool {
		before, had := was[key]
		after, has := now[key]
		return before != after || had != has
	})
}

// guardingPolicy returns the RoutePolicy if it exists and controls access, or nil. Losing a timeout or a rate limit is no reason
// to reject GET /admin. A policy that fails closed counts, because its guards are unknown.
func (in *Round) guardingPolicy(ref snapshot.Ref) *ir.RoutePolicy {
	p := in.Result.Intermediate.Compiler.RoutePolicy(ref)
	if p == nil {
		return nil
	}
	controlsAccess := func(g ir.PolicyGuard) bool { return g.Feature.Traits().Protects() }
	if p.Closed || p.Blocks() || slices.ContainsFunc(p.Guards, controlsAccess) {
		return p
	}
	return nil
}

func specOf(p *ir.RoutePolicy) *v1alpha1.RoutePolicySpec {
	return p.Origin.Spec.(*v1alpha1.RoutePolicySpec)
}

// refersTo reports whether the target is in the policy's targetRefs.
func refersTo(p *ir.RoutePolicy, t target) bool {
	namespace := cmp.Or(t.Object.Namespace, "default") // A custom object in a file may have none.
	return namespace == p.Origin.Namespace && slices.ContainsFunc(specOf(p).TargetRefs, func(ref v1alpha1.TargetRef) bool {
		return ref.Kind == t.Object.Kind && ref.Name == t.Object.Name && ref.SectionName == t.Section
	})
}

// namesPolicy reports whether the annotation of a route, or of the object that it comes from, lists the policy. o may be nil.
func namesPolicy(o *snapshot.Object, policy snapshot.Ref) bool {
	if o == nil || o.Namespace != policy.Namespace {
		return false
	}
	for _, values := range []map[string]string{o.Annotations, o.Labels} {
		for key, value := range values {
			if api.MeansRoutePolicies(key) && slices.Contains(strings.Fields(strings.ReplaceAll(value, ",", " ")), policy.Name) {
				return true
			}
		}
	}
	return namesPolicy(o.Parent, policy)
}

// parentOf returns the Host or listener that serves a virtual host, or the zero value.
func parentOf(v *ir.VirtualHost) target {
	if len(v.Origins) == 0 {
		return target{}
	}
	return target{v.Origins[0], v.Listener}
}

func haveSameParents(a, b *ir.VirtualHost) bool {
	return parentOf(a) == parentOf(b) && slices.Equal(a.Parents, b.Parents)
}

// hostTargets returns the targets whose policies apply to every route of a virtual host. On the listeners of Ingresses, those are
// also the Gateways without a listener for its name.
func hostTargets(objects *snapshot.Snapshot, v *ir.VirtualHost) []target {
	targets := parentTargets(objects, parentOf(v))
	for _, p := range v.Parents {
		targets = listset.Union(targets, parentTargets(objects, target{p.Object, p.Listener})...)
	}
	return targets
}

func isParent(ref snapshot.Ref) bool {
	return ref.Kind == "Host" || api.HasListeners(ref.GroupKind())
}

// parentTargets returns the targets whose policies apply to every route of a parent.
func parentTargets(objects *snapshot.Snapshot, parent target) []target {
	if !isParent(parent.Object) {
		return nil
	}
	targets := slices.Compact([]target{parent, {Object: parent.Object}})
	if gateway, ok := api.GatewayOf(object.Get(objects, parent.Object)); ok {
		targets = append(targets, target{Object: gateway})
	}
	return targets
}

// routeTargets returns the targets that select a route itself: its objects, their custom objects and its rule.
func routeTargets(objects *snapshot.Snapshot, r *ir.Route) (targets []target) {
	for _, origin := range r.Origins {
		targets = append(targets, target{Object: origin})
		o, i := object.Get(objects, origin), int(r.Rule)-1
		if o != nil && api.SourceOf(o) != o {
			targets = append(targets, target{Object: o.Parent.Ref})
		}
		if o == nil || i < 0 {
			continue
		}
		var name *gw.SectionName
		if spec, ok := o.Spec.(*gw.HTTPRouteSpec); ok && i < len(spec.Rules) {
			name = spec.Rules[i].Name
		} else if spec, ok := o.Spec.(*gw.GRPCRouteSpec); ok && i < len(spec.Rules) {
			name = spec.Rules[i].Name
		}
		if name != nil {
			targets = append(targets, target{origin, string(*name)})
		}
	}
	return targets
}
