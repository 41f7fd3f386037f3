package webhook

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// describeSecondLists returns a line if an edit adds a second Policy with address lists, or makes two of them conflict.
// others are the new diagnostics of other objects.
func describeSecondLists(before, after *translators.Result, e Edit, others []snapshot.Diagnostic) []string {
	edited := e.Object
	if e.Deletion || !suppliesLists(edited) {
		return nil
	}
	var rivals []string
	for o := range after.Snapshot.List(policy.KindPolicy) {
		if o.Ref != edited.Ref && suppliesLists(o) {
			rivals = append(rivals, o.Ref.String())
		}
	}
	slices.Sort(rivals)
	isNew := !suppliesLists(before.Snapshot.Get(edited.GroupKind(), edited.Namespace, edited.Name))
	addsConflict := slices.ContainsFunc(others, func(d snapshot.Diagnostic) bool { return problem.IsMutationConflict(d.Code) })
	if len(rivals) == 0 || !isNew && !addsConflict {
		return nil
	}
	effect := "a RoutePolicy that both match loses its lists unless they give it the same ranges"
	if routes := routesOfAffectedPolicies(before.Program, others); len(routes) > 0 {
		effect = "the clients of those lists can no longer reach " + abridge(routes)
	}
	return []string{fmt.Sprintf("%s: %s has named IP lists too, so %s; keep all lists in one Policy", edited.Ref, abridge(rivals), effect)}
}

// suppliesLists reports whether an object, which may be nil, is an enforced Policy with the library policy address_lists.
func suppliesLists(o *snapshot.Object) bool {
	if o == nil || o.GroupKind() != policy.KindPolicy {
		return false
	}
	var doc struct{ Spec policy.PolicySpec }
	if json.Unmarshal(o.Raw, &doc) != nil {
		return false // The Policy has its own error.
	}
	return doc.Spec.Library == "address_lists" && cmp.Or(doc.Spec.Enforcement, policy.EnforceDeny) == policy.EnforceDeny
}

// routesOfAffectedPolicies returns the routes with an allow list from a RoutePolicy that has a new warning or error.
func routesOfAffectedPolicies(p *ir.Program, others []snapshot.Diagnostic) (routes []string) {
	affected := map[snapshot.Ref]bool{}
	for _, d := range others {
		if d.Object.GroupKind() == v1alpha1.KindRoutePolicy && d.Severity != snapshot.Info {
			affected[d.Object] = true
		}
	}
	isAffected := func(f *ir.Feature) bool { return f.Addresses != nil && affected[cmp.Or(f.Origins...)] }
	add := func(origins []ir.Origin, features []*ir.Feature) {
		if i := slices.IndexFunc(origins, snapshot.Ref.IsRoute); i >= 0 && slices.ContainsFunc(features, isAffected) {
			routes = append(routes, origins[i].String())
		}
	}
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				add(route.Origins, route.Features)
			}
		}
	}
	for _, listener := range p.Listeners {
		for _, chain := range listener.Chains {
			if chain.TCP != nil {
				add(chain.Origins, chain.TCP.Features)
			}
		}
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

func abridge(names []string) string { return abbreviate.List(names, ", ", maxRemovedObjects) }
