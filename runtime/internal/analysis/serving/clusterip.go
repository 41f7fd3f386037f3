package serving

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// clusterIPHint follows a message about missing endpoints. The cluster IP of Cilium's global Services, for example, works without them.
const clusterIPHint = "; if the Service's cluster IP works without local endpoints, set backend.routing: Service in a RoutePolicy"

// clusterIPHints returns clusterIPHint, by name, for those clusters of a route object that the setting could help.
func (t *Tracker) clusterIPHints(route snapshot.Ref, clusters ...*ir.Cluster) map[string]string {
	hints := map[string]string{}
	for _, c := range clusters {
		if t.mayUseClusterIP(c) && !t.listsEndpoints(c) {
			hints[c.Name] = clusterIPHint
		}
	}
	if len(hints) > 0 && t.routeSelectsPods(route) {
		return nil
	}
	return hints
}

// mayUseClusterIP reports whether backend.routing: Service would move a cluster from the endpoints to the cluster IP. The compiler
// decides that in traffic.UsesClusterIP and attach.checkClusterIP.
func (t *Tracker) mayUseClusterIP(c *ir.Cluster) bool {
	s, grants := t.service(c), t.result.Intermediate.Grants
	if s == nil || c.Discovery != ir.DiscoveryEDS {
		return false
	}
	_, standby := c.SplitStandby()
	checksHealth := len(c.HealthChecks) > 0 || c.OutlierDetection != nil
	selectsPods := standby != nil || checksHealth || c.SlowStartMillis > 0 || c.LoadBalancer != "round_robin"
	belongsToTenant := grants.Enforced() && grants.Owner(c.Namespace).Tenant != nil
	return s.ClusterIP != "None" && !belongsToTenant && !selectsPods
}

// listsEndpoints reports whether the Service of a cluster has any endpoint, even one that is not ready.
func (t *Tracker) listsEndpoints(c *ir.Cluster) bool {
	for o := range t.result.Admitted.EndpointSlices(c.Namespace, c.Service) {
		if slice, ok := o.Spec.(*snapshot.EndpointSlice); ok && len(slice.Endpoints) > 0 {
			return true
		}
	}
	return false
}

// routeSelectsPods reports whether a route of the object has a setting for single pods that its cluster does not show.
func (t *Tracker) routeSelectsPods(route snapshot.Ref) bool {
	if !t.Routed(route) {
		return false
	}
	for r := range t.tables.objects[route].routes {
		_, setsBalancer := r.Sources.Of("loadBalancer") // Even RoundRobin counts.
		hasSession := slices.ContainsFunc(r.Features, func(f *ir.Feature) bool { return f.SessionPersistence != nil })
		if setsBalancer || hasSession {
			return true
		}
	}
	return false
}
