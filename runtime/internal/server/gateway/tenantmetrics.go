package gateway

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	descByCode = prometheus.NewDesc("chancery_diagnostics_by_code", "Current diagnostics. The tenant is empty for an object outside the namespaces of Tenants.",
		[]string{"code", "severity", "tenant"}, nil)
	descEndpoints = prometheus.NewDesc("chancery_backend_ready_endpoints", "Ready endpoints in the EndpointSlices of each Service that a served route or its guard uses. The tenant is that of the route or guard.",
		[]string{"tenant", "service_namespace", "service_name"}, nil)
	descBackend = prometheus.NewDesc("chancery_backend_info", "Always 1. Maps the cluster name in Envoy's metrics to the Service and its port.",
		[]string{"envoy_cluster_name", "service_namespace", "service_name", "service_port"}, nil)
	descServed = prometheus.NewDesc("chancery_route_served", "1 if the route object serves any request, and 0 if it is denied, closed, unattached or another controller's.",
		[]string{"tenant", "route_namespace", "route_kind", "route_name"}, nil)
	descStopped = prometheus.NewDesc("chancery_route_stopped", "1 while a route that this process saw stop is not served. The cause is team if only its own Tenant's objects changed, and otherwise platform.",
		[]string{"tenant", "route_namespace", "route_kind", "route_name", "cause"}, nil)
	descLostHosts = prometheus.NewDesc("chancery_certificate_lost_hosts",
		"Served hosts that their certificate has stopped naming within the last hour, by the namespace of their routes. The tenant is that of the Secret.",
		[]string{"tenant", "secret", "route_namespace"}, nil)
)

// tenantOf returns the name of a namespace's Tenant, or "". grants may be nil.
func tenantOf(grants *tenancy.Grants, namespace string) string {
	if grants == nil || grants.Owner(namespace).Tenant == nil {
		return ""
	}
	return grants.Owner(namespace).Tenant.Name
}

// countByCode returns the values of descByCode by their labels.
func countByCode(diagnostics []snapshot.Diagnostic, grants *tenancy.Grants) map[[3]string]int64 {
	counts := map[[3]string]int64{}
	for i := range diagnostics {
		d := &diagnostics[i]
		counts[[3]string{d.Code.ID, d.Severity.String(), tenantOf(grants, d.OwnerNamespace())}]++
	}
	return counts
}

// countEndpoints returns the values of descEndpoints by their labels.
func (g *Gateway) countEndpoints(r *translators.Result, backends []serving.Backend) map[[3]string]int {
	counts, current := map[[3]string]int{}, g.withCurrentEndpoints(r)
	for _, b := range backends {
		ready, known := b.Ready(current)
		if !known {
			continue
		}
		labels := [3]string{tenantOf(r.Intermediate.Grants, b.Route.Namespace), b.Cluster.Namespace, b.Cluster.Service}
		// Of several ports, the one with the fewest endpoints counts.
		if other, seen := counts[labels]; !seen || ready < other {
			counts[labels] = ready
		}
	}
	return counts
}

// clusterServices returns the labels of descBackend. Clusters that differ only in their settings have the same labels.
func clusterServices(r *translators.Result) map[[4]string]bool {
	labels := map[[4]string]bool{}
	for _, c := range r.Program.Clusters {
		// A Mapping's "example.com" also has the form of a Service's name.
		if r.Admitted.Get(snapshot.KindService, c.Namespace, c.Service) == nil {
			continue
		}
		_, _, port, usesEndpoints := ir.ParseServiceSet(c.EndpointSet)
		if !usesEndpoints {
			port = fmt.Sprint(c.Port)
		}
		labels[[4]string{c.ObservedName(), c.Namespace, c.Service, port}] = true
	}
	return labels
}

// withCurrentEndpoints adds the changes that took the fast path since a result, which may be nil.
func (g *Gateway) withCurrentEndpoints(r *translators.Result) *translators.Result {
	s := g.newest.Load()
	if r == nil || s == nil {
		return r
	}
	return r.WithEndpoints(s)
}

// routeLabels returns the labels of descServed.
func routeLabels(grants *tenancy.Grants, route snapshot.Ref) [4]string {
	return [4]string{tenantOf(grants, route.Namespace), route.Namespace, route.Kind, route.Name}
}

// servedByLabels returns the values of descServed. Two routes can have the same labels, because Knative also has a kind Ingress.
func servedByLabels(grants *tenancy.Grants, routes recent.Routes) map[[4]string]bool {
	served := map[[4]string]bool{}
	for route, isServed := range routes.Served {
		labels := routeLabels(grants, route)
		served[labels] = served[labels] || isServed
	}
	return served
}

// stopsByLabels returns the cause in descStopped by its other labels.
func stopsByLabels(grants *tenancy.Grants, routes recent.Routes) map[[4]string]string {
	causes := map[[4]string]string{}
	for route, cause := range routes.StopCauses {
		causes[routeLabels(grants, route)] = cause
	}
	return causes
}

// lostHostsByLabels returns the hosts that descLostHosts counts, by its labels.
func lostHostsByLabels(grants *tenancy.Grants, losses []certnames.Loss) map[[3]string]map[string]bool {
	hosts := map[[3]string]map[string]bool{}
	for _, loss := range losses {
		for _, route := range loss.Routes {
			labels := [3]string{tenantOf(grants, loss.Secret.Namespace), loss.Secret.Namespace + "/" + loss.Secret.Name, route.Namespace}
			if hosts[labels] == nil {
				hosts[labels] = map[string]bool{}
			}
			hosts[labels][loss.Host] = true
		}
	}
	return hosts
}
