package evaluate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/gatewayapi"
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

// The ways in which a policy is bound to a target.
const (
	byReference  = "targetRefs"
	byAnnotation = "annotation"
	bySelector   = "targetSelectors"
)

// lostTarget holds the requests that a policy guarded through a target that is now missing or unattached. It is immutable. Its
// JSON form is stored in the state directory and in the cluster.
type lostTarget struct {
	binding
	PolicyUID string `json:"policyUID,omitempty"`
	By        string `json:"by"`
	// Version is the hash that the target had while it was attached. Labels are those by which it was selected.
	Version string            `json:"version"`
	Labels  map[string]string `json:"labels,omitempty"`
	Areas   []lostArea        `json:"areas"`
}

type lostArea struct {
	// Parent is the Host or listener that served the area.
	Parent target `json:"parent"`
	access.Area
}

// lostTargetPrefix starts a stored lostTarget. It is not JSON, so builds that do not know the format skip the entry.
const lostTargetPrefix = "lost-target/1 "

func (l *lostTarget) encode() []byte {
	data, _ := json.Marshal(l) // It holds only plain values.
	return append([]byte(lostTargetPrefix), data...)
}

func (l *lostTarget) name() string {
	return path.Join(l.Policy.Namespace, strings.Join([]string{"lost-target", l.Policy.Name, strings.ReplaceAll(recordName(l.Target.Object), "/", "_"), l.Target.Section}, "_"))
}

// decodeLostTarget returns nil for any other data.
func decodeLostTarget(data []byte) *lostTarget {
	l := &lostTarget{}
	if data, ok := bytes.CutPrefix(data, []byte(lostTargetPrefix)); !ok || json.Unmarshal(data, l) != nil {
		return nil
	}
	return l
}

func sortedBindings[T any](m map[binding]T) []binding {
	return slices.SortedFunc(maps.Keys(m), binding.compare)
}

func specOf(p *ir.RoutePolicy) *v1alpha1.RoutePolicySpec {
	return p.Origin.Spec.(*v1alpha1.RoutePolicySpec)
}

// refersTo reports whether the target is in the policy's targetRefs.
func refersTo(p *ir.RoutePolicy, t target) bool {
	return t.Object.Namespace == p.Origin.Namespace && slices.ContainsFunc(specOf(p).TargetRefs, func(ref v1alpha1.TargetRef) bool {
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

func isParent(ref snapshot.Ref) bool {
	return ref.Kind == "Host" || ref.GroupKind() == api.KindGateway || ref.GroupKind() == api.KindListenerSet
}

// parentTargets returns the targets whose policies apply to every route of a parent.
func parentTargets(objects *snapshot.Snapshot, parent target) []target {
	if !isParent(parent.Object) {
		return nil
	}
	targets := slices.Compact([]target{parent, {Object: parent.Object}})
	if o := get(objects, parent.Object); o != nil {
		if spec, ok := o.Spec.(*gw.ListenerSetSpec); ok {
			targets = append(targets, target{Object: gatewayapi.ParentGateway(o, spec)})
		}
	}
	return targets
}

// routeTargets returns the targets that select a route itself: its objects and its rule.
func routeTargets(objects *snapshot.Snapshot, r *ir.Route) (targets []target) {
	for _, origin := range r.Origins {
		targets = append(targets, target{Object: origin})
		o, i := get(objects, origin), int(r.Rule)-1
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

// placement tells where the round serves its targets.
type placement struct {
	*round
	// parents has the targets that have a virtual host. routes has the parents under which each wanted route or rule is served.
	parents map[target]bool
	routes  map[target]map[target]bool
}

// place looks up all parents, and the routes of the wanted objects.
func (in *round) place(wanted map[snapshot.Ref]bool) *placement {
	p := &placement{in, map[target]bool{}, map[target]map[target]bool{}}
	for _, config := range in.result.Intermediate.Unrestricted.RouteConfigs {
		for _, v := range config.VirtualHosts {
			parents := append(parentTargets(in.result.Admitted, parentOf(v)), parentOf(v))
			for _, t := range parents {
				p.parents[t] = true
			}
			for _, r := range v.Routes {
				if r.Own || !slices.ContainsFunc(r.Origins, func(o ir.Origin) bool { return wanted[o] }) {
					continue
				}
				for _, t := range routeTargets(in.result.Admitted, r) {
					if p.routes[t] == nil {
						p.routes[t] = map[target]bool{}
					}
					for _, parent := range parents {
						p.routes[t][parent] = true
					}
				}
			}
		}
	}
	return p
}

// existing returns an object even if it is rejected or generated, or nil.
func (in *round) existing(ref snapshot.Ref) *snapshot.Object {
	return cmp.Or(in.admitted(ref), get(in.given, ref))
}

// isBound reports whether the policy still asks to guard the target.
func (in *round) isBound(l *lostTarget, policy *ir.RoutePolicy) bool {
	if uid := policy.Origin.Root().UID; uid != "" && l.PolicyUID != "" && uid != l.PolicyUID {
		return false
	}
	switch o := in.existing(l.Target.Object); l.By {
	case byReference:
		return refersTo(policy, l.Target)
	case byAnnotation:
		return o == nil || namesPolicy(o, l.Policy)
	default: // A selector asks for no particular route, so a deleted route is not missing.
		return o != nil && len(specOf(policy).TargetSelectors) > 0 && maps.Equal(o.Labels, l.Labels)
	}
}

// isLost reports whether the requests that a route had under a parent have lost the policy, and have not just moved with it.
func (p *placement) isLost(l *lostTarget, parent target, route snapshot.Ref) bool {
	if !isParent(l.Target.Object) {
		parents := p.routes[l.Target]
		return parents == nil || !parents[parent] && p.hasUnattachedParent(route)
	}
	if !p.parents[l.Target] {
		return true
	}
	// An edit of the target, such as another host name, can leave routes behind.
	edited := hashOf(p.admitted(l.Target.Object)).String() != l.Version
	return edited && p.existing(route) != nil && !p.routes[target{Object: route}][l.Target]
}

// hasUnattachedParent reports whether a Gateway API route names a parent that does not exist or does not accept it.
func (in *round) hasUnattachedParent(route snapshot.Ref) bool {
	o := in.admitted(route)
	if o == nil {
		return false
	}
	var known []ir.ParentStatus
	if i, found := in.findStatus(route); found {
		known = in.result.Statuses[i].Parents
	}
	return slices.ContainsFunc(gatewayapi.ParentRefs(o.Spec), func(ref gw.ParentReference) bool {
		parent := gatewayapi.Parent(o, &ref)
		if i := slices.IndexFunc(known, func(s ir.ParentStatus) bool { return s.Parent == parent }); i >= 0 {
			return len(known[i].Attached) == 0
		}
		return in.admitted(parent.Ref()) == nil // otherwise it belongs to another controller
	})
}

func (in *round) findStatus(ref snapshot.Ref) (int, bool) {
	return slices.BinarySearchFunc(in.result.Statuses, ref, func(s *ir.Status, ref snapshot.Ref) int { return s.Object.Compare(ref) })
}
