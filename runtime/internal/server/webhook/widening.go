package webhook

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// describeLostControl covers the effects of Chancery's own kinds that are not about requests to backends.
func describeLostControl(before, after *translators.Result, about snapshot.Ref, deletion, addsRoutes bool, stop access.Stopper) (lines []string) {
	grants := before.Intermediate.Grants
	switch {
	case about.GroupKind() == v1alpha1.KindRoutePolicy:
		if route, found := unguardedResponse(before.Program, after.Program, about); found {
			lines = append(lines, "weakened: the policy no longer guards the redirects or direct responses of "+route.String())
		}
	case about.Group != policy.Group:
	case !deletion:
		if about.Kind == "Translator" && changesSpec(before.Snapshot, after.Snapshot, about) {
			lines = append(lines, "may widen: a review cannot run the changed translator; "+
				"compare its guards with `chancery diff --access`")
		}
	case about.GroupKind() == policy.KindTenant && grants != nil && grants.Mode == tenancy.Enforce:
		lines = append(lines, "widens: the tenant's namespaces are no longer limited to its hosts, ports and backends; delete their objects first")
	case about.Kind == "Translator": // A review runs the Wasm modules that the gateway has loaded.
		lines = append(lines, "may widen: the guards that the translator generates or adds are removed with it")
	}
	if about.Group == policy.Group && about.GroupKind() != v1alpha1.KindRoutePolicy && addsRoutes {
		if n := countNewlyServed(before.Program, after.Program, stop); n > 0 {
			lines = append(lines, "widens: "+report.Count(n, "rejected route")+" would be served")
		}
	}
	return lines
}

// countNewlyServed counts the route objects that now serve a request which was rejected before. It compares requests, because
// the matches of a route also change with the form of a grant, as from *.example.com to www.example.com.
func countNewlyServed(before, after *ir.Program, stop access.Stopper) int {
	routes := map[*ir.Route]bool{}
	for r := range ir.AllRoutes(after.RouteConfigs) {
		if !r.Own && !r.Rejects() && len(r.Origins) > 0 {
			routes[r] = true
		}
	}
	objects := sets.New[snapshot.Ref]()
	for _, c := range access.Counterparts(after, before, routes, stop) {
		if c.Other == nil || c.Other.Rejects() {
			objects.Insert(c.Route.Origins[0])
		}
	}
	return objects.Len()
}

// changesSpec reports whether the object exists in both snapshots, with different specs.
func changesSpec(before, after *snapshot.Snapshot, ref snapshot.Ref) bool {
	var versions [2]struct{ Spec any }
	for i, s := range []*snapshot.Snapshot{before, after} {
		o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if o == nil || json.Unmarshal(o.Raw, &versions[i]) != nil {
			return false
		}
	}
	return !reflect.DeepEqual(versions[0], versions[1])
}

// unguardedResponse returns an object that keeps responding without a backend, and loses the guards of the policy.
func unguardedResponse(before, after *ir.Program, policy snapshot.Ref) (snapshot.Ref, bool) {
	was, _ := responders(before, policy)
	stillGuarded, open := responders(after, policy)
	for _, object := range slices.SortedFunc(maps.Keys(was), snapshot.Ref.Compare) {
		if open[object] && !stillGuarded[object] {
			return object, true
		}
	}
	return snapshot.Ref{}, false
}

// responders returns the objects with redirects or direct responses, by whether the policy guards these.
func responders(p *ir.Program, policy snapshot.Ref) (guarded, open map[snapshot.Ref]bool) {
	guarded, open = map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}
	guards := func(f *ir.Feature) bool { return f.ControlsAccess() && slices.Contains(f.Origins, policy) }
	for _, config := range p.RouteConfigs {
		for _, v := range config.VirtualHosts {
			for _, r := range v.Routes {
				switch {
				case r.Forward != nil || r.Own || r.Rejects() || len(r.Origins) == 0:
				case slices.ContainsFunc(r.Features, guards):
					guarded[r.Origins[0]] = true
				default:
					open[r.Origins[0]] = true
				}
			}
		}
	}
	return guarded, open
}
