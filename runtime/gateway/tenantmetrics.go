package gateway

import (
	"fmt"
	"sync"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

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
func (g *Gateway) countEndpoints(r *translators.Result) map[[3]string]int {
	counts, current := map[[3]string]int{}, g.withCurrentEndpoints(r)
	backends, _ := g.backends.of(r)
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

// backendCache keeps the backends and served routes of a result between scrapes, because finding them evaluates all routes.
type backendCache struct {
	mu sync.Mutex
	// result is weak, so that a single scrape does not keep an old configuration in memory.
	result   weak.Pointer[translators.Result]
	backends []serving.Backend
	served   map[[4]string]bool
}

// of returns the backends, and the values of descServed by their labels.
func (c *backendCache) of(r *translators.Result) ([]serving.Backend, map[[4]string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.result.Value() != r {
		var tracker serving.Tracker
		tracker.Update(r, r.Diagnostics)
		c.result, c.backends, c.served = weak.Make(r), tracker.Backends(), map[[4]string]bool{}
		for route, served := range tracker.Served() {
			labels := [4]string{tenantOf(r.Intermediate.Grants, route.Namespace), route.Namespace, route.Kind, route.Name}
			c.served[labels] = c.served[labels] || served // Knative also has a kind Ingress.
		}
	}
	return c.backends, c.served
}
