package gateway

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	descReady    = prometheus.NewDesc("chancery_ready", "1 while the readiness check passes.", nil, nil)
	descStale    = prometheus.NewDesc("chancery_config_stale", "1 while the configuration comes from the state directory because nothing has been compiled.", nil, nil)
	descCluster  = prometheus.NewDesc("chancery_api_server_stale_seconds", "Time for which the Kubernetes API server has been unreachable or has returned errors for a watched kind; 0 while Chancery follows the cluster, and with files.", nil, nil)
	descConfig   = prometheus.NewDesc("chancery_config_info", "Always 1. The hash covers the published configuration except endpoints and fetched JWT keys.", []string{"hash"}, nil)
	descClients  = prometheus.NewDesc("chancery_xds_clients", "Connected xDS clients.", nil, nil)
	descPool     = prometheus.NewDesc("chancery_pool_connected", "For each pool that has a Gateway, 1 while one of its Envoys is connected to this replica. The main pool has an empty name.", []string{"pool"}, nil)
	descRejected = prometheus.NewDesc("chancery_xds_rejected_resources", "Published resources that a connected client has NACKed, summed over clients.", nil, nil)
	descExpiry   = prometheus.NewDesc("chancery_certificate_expiry_timestamp_seconds", "Expiry of each leaf certificate in use.", []string{"secret"}, nil)
	descReported = prometheus.NewDesc("chancery_policy_reported_objects", "Objects that a policy denies and the gateway still uses: Namespaces, Services, and all under `onDeny: report`.", []string{"policy"}, nil)
	descPlatform = prometheus.NewDesc("chancery_platform_errors", "Current errors in the platform's objects and sources. Errors in tenants' objects, and in routes outside the platform namespaces, do not count.", nil, nil)
	descChanged  = prometheus.NewDesc("chancery_last_change_timestamp_seconds", "Time of the newest of the recent changes, by its cause: platform or team. Absent before the first.", []string{"cause"}, nil)
	descLogLevel = prometheus.NewDesc("ambassador_log_level", "1 if debug logging is enabled.", []string{"level"}, nil)
	descInfo     = prometheus.NewDesc("ambassador_diagnostics_info", "Always 1.", []string{"version", "ambassador_id", "cluster_id", "single_namespace"}, nil)
)

// stateCollector derives metrics from the gateway's state at each scrape, which adds no work to configuration updates.
type stateCollector struct{ *Gateway }

// Collector returns the collector of the metrics that derive from the gateway's state.
func (g *Gateway) Collector() prometheus.Collector { return stateCollector{g} }

// Describe implements prometheus.Collector.
func (stateCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descReady, descStale, descCluster, descConfig, descClients, descRejected, descExpiry, descReported, descPlatform, descByCode, descEndpoints, descBackend, descServed, descStopped, descLostHosts, descChanged, descPool, descLogLevel, descInfo} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (g stateCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value int64, labels ...string) {
		if m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, float64(value), labels...); err == nil { // fails for invalid UTF-8
			to <- m
		}
	}
	number, python := map[bool]int64{true: 1}, map[bool]string{true: "True", false: "False"}
	s := g.settings
	ready, _ := g.isReady(context.Background())
	gauge(descReady, number[ready])
	gauge(descStale, number[g.stale.Load()])
	gauge(descCluster, cmp.Or(g.clusterStatus(), &ClusterStatus{}).StaleSeconds)
	gauge(descLogLevel, number[s.LogLevel == "debug"], "debug")
	gauge(descInfo, 1, g.options.Version, s.AmbassadorID, g.clusterID(cmp.Or(g.newest.Load(), snapshot.Empty())), python[s.SingleNamespace])
	result := g.pipeline.Result()
	if set := g.server.Served(); set != nil {
		gauge(descConfig, 1, configHash(set))
	}
	nodes, rejected := g.server.Status(), 0
	for _, node := range nodes {
		for _, t := range node.Types {
			for _, nack := range t.Refused {
				rejected += len(nack.Names)
			}
		}
	}
	gauge(descClients, int64(len(nodes)))
	gauge(descRejected, int64(rejected))
	for policy, objects := range reportedObjects(g.pipeline.Findings()) {
		gauge(descReported, int64(len(objects)), policy)
	}
	var grants *tenancy.Grants
	if result != nil {
		grants = result.Intermediate.Grants
		for _, secret := range result.Program.Secrets {
			if leaf := ir.FirstCertificate(secret.Certificate); leaf != nil {
				gauge(descExpiry, leaf.NotAfter.Unix(), secret.Name)
			}
		}
		routes := g.history.Routes()
		for labels, n := range g.countEndpoints(result, routes.Backends) {
			gauge(descEndpoints, int64(n), labels[:]...)
		}
		for labels := range clusterServices(result) {
			gauge(descBackend, 1, labels[:]...)
		}
		for labels, served := range servedByLabels(grants, routes) {
			gauge(descServed, number[served], labels[:]...)
		}
		for labels, cause := range stopsByLabels(grants, routes) {
			gauge(descStopped, 1, append(labels[:], cause)...)
		}
		for labels, hosts := range lostHostsByLabels(grants, g.history.LostHosts()) {
			gauge(descLostHosts, int64(len(hosts)), labels[:]...)
		}
		connected := replicas.ConnectedPools(countProxies(nodes), nil)
		for _, pool := range slices.Compact(slices.Sorted(maps.Values(serving.GatewayPools(result.Statuses)))) {
			gauge(descPool, number[connected[pool]], pool)
		}
	}
	for labels, n := range countByCode(g.pipeline.Findings(), grants) {
		gauge(descByCode, n, labels[:]...)
	}
	for cause, at := range g.history.LastTimes() {
		gauge(descChanged, at.Unix(), cause)
	}
	gauge(descPlatform, countPlatformErrors(g.pipeline.Findings(), s.PlatformNamespaces(), grants))
}

// countPlatformErrors counts the errors that the platform team must fix. grants may be nil.
func countPlatformErrors(diagnostics []snapshot.Diagnostic, platform []string, grants *tenancy.Grants) (n int64) {
	ofPlatform := func(d *snapshot.Diagnostic) bool {
		namespace, kind := d.OwnerNamespace(), d.Object.GroupKind()
		if namespace == "" || slices.Contains(platform, namespace) {
			return true
		}
		if grants != nil && grants.Owner(namespace).Tenant != nil {
			return false
		}
		// Shared infrastructure often has a namespace of its own.
		return tenancy.GatewayWide(kind) || kind.Kind == "Gateway" || kind.Kind == "Listener"
	}
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Severity == snapshot.Error && ofPlatform(d) {
			n++
		}
	}
	return n
}

// reportedObjects returns the denied objects that are still served, by policy.
func reportedObjects(diagnostics []snapshot.Diagnostic) map[string]map[snapshot.Ref]bool {
	objects := map[string]map[snapshot.Ref]bool{}
	for i := range diagnostics {
		if d := &diagnostics[i]; d.KeepServing && d.Code == engine.CodeDenied {
			if objects[d.Policy] == nil {
				objects[d.Policy] = map[snapshot.Ref]bool{}
			}
			objects[d.Policy][d.Object] = true
		}
	}
	return objects
}

// configHash leaves out endpoints, which change too often to compare between replicas.
func configHash(set ir.ResourceSet) string {
	h := sha256.New()
	for _, typeURL := range slices.Sorted(maps.Keys(set)) {
		if typeURL != ir.TypeEndpoint {
			for _, r := range set[typeURL] {
				fmt.Fprintln(h, r.Name, envoy.ReplicaVersion(r))
			}
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}
