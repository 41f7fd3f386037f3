package emissary

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file records which settings of a route come from the Module resource or the ConfigMap chancery-defaults.

// globalSources makes the ir.Sources of routes. The routes that use the same global settings share one.
type globalSources struct {
	settings []globalSetting

	mu sync.Mutex
	// shared has a key with one byte for each of settings, which is 1 if a route uses it.
	shared map[string]*ir.Sources
}

// globalSetting is a value that routes can inherit.
type globalSetting struct {
	ir.Source
	isUsedBy func(inheritor) bool
}

// inheritor is a translated route. Most inherited values are recognized by their pointers, which the route shares with settings.
type inheritor struct {
	*ir.Route
	// forward and cluster are empty if the route has none.
	forward *ir.Forward
	cluster *ir.Cluster
	ownFields
}

// ownFields are the settings of a route's object that cannot be told from inherited values after translation.
type ownFields struct {
	timeout, retry, balancer, resolver, ipFamilies, statsName, linkerd bool
	// labelDomain selects the default labels that start the route's rate limit descriptors.
	labelDomain string
}

var noForward, noCluster = &ir.Forward{}, &ir.Cluster{}

// of returns the sources of a route, or nil if it inherits nothing. clusters are those of the route's object.
func (g *globalSources) of(r *ir.Route, clusters []*ir.Cluster, own ownFields) *ir.Sources {
	if len(g.settings) == 0 {
		return nil
	}
	route := inheritor{Route: r, forward: noForward, cluster: noCluster, ownFields: own}
	if r.Forward != nil {
		route.forward = r.Forward
	}
	for _, c := range clusters {
		if len(route.forward.Clusters) > 0 && c.Name == route.forward.Clusters[0].Cluster {
			route.cluster = c
		}
	}
	var buffer [64]byte // It keeps the key on the stack.
	key := append(buffer[:0], make([]byte, len(g.settings))...)
	for i := range g.settings {
		if g.settings[i].isUsedBy(route) {
			key[i] = 1
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	sources, isKnown := g.shared[string(key)]
	if isKnown {
		return sources
	}
	var records []ir.Source
	for i := range g.settings {
		if key[i] == 1 {
			records = append(records, g.settings[i].Source)
		}
	}
	sources = sources.With(records...)
	g.shared[string(key)] = sources
	return sources
}

// recordSources lists the global settings. It runs after both objects have been read. module is the config of the Module resource.
func (s *settings) recordSources(module map[string]any) {
	s.sources.shared = map[string]*ir.Sources{}
	s.recordBreakerSources(module)
	if s.object == nil {
		return
	}
	s.recordListenerSources(module)
	add := func(isSet bool, field, key string, isUsedBy func(inheritor) bool) {
		if isSet {
			s.sources.settings = append(s.sources.settings, globalSetting{s.moduleSource(field, key), isUsedBy})
		}
	}
	add(s.timeout != nil, "timeouts.request", "cluster_request_timeout_ms", func(r inheritor) bool {
		return !r.timeout && r.Forward != nil && r.forward.TimeoutMillis == *s.timeout
	})
	add(s.retry != nil, "retry", "retry_policy", func(r inheritor) bool { return !r.retry && r.forward.Retry != nil })
	if s.retry != nil { // The backendRequest of a rule replaces this field.
		s.sources.settings = append(s.sources.settings, globalSetting{ir.Source{Field: "retry.perTryTimeout"}, func(r inheritor) bool {
			return !r.retry && r.forward.Retry != nil && r.forward.Retry.PerTryTimeoutMillis != s.retry.PerTryTimeoutMillis
		}})
	}
	add(s.cors != nil, "cors", "cors", func(r inheritor) bool { return r.CORS == s.cors })
	add(s.balancer != nil, "loadBalancer", "load_balancer", func(r inheritor) bool {
		return !r.balancer && r.cluster.LoadBalancer == s.balancer.policy
	})
	add(s.writtenResolver != "", "backend.routing", "resolver", func(r inheritor) bool { return !r.resolver })
	add(s.clusterIdle != nil, "backend.idleTimeout", "cluster_idle_timeout_ms", func(r inheritor) bool {
		return r.cluster.IdleTimeoutMillis == s.clusterIdle
	})
	add(s.keepalive != nil, "backend.tcpKeepalive", "keepalive", func(r inheritor) bool { return r.cluster.Keepalive == s.keepalive })
	add(s.outliers != nil, "outlierDetection", "outlier_detection", func(r inheritor) bool { return r.cluster.OutlierDetection == s.outliers })
	add(s.clusterLifetime != nil, "backend.maxConnectionLifetime", "cluster_max_connection_lifetime_ms", func(r inheritor) bool {
		return r.cluster.MaxConnectionMillis == s.clusterLifetime
	})
	add(s.headerCase != nil, "backend.headerCase", "header_case_overrides", func(inheritor) bool { return true })
	add(s.statsName != "", "backend.statsName", "defaults", func(r inheritor) bool { return !r.statsName })
	for _, key := range []string{"enable_ipv4", "enable_ipv6"} {
		add(module[key] != nil, "backend.ipFamilies", key, func(r inheritor) bool { return !r.ipFamilies })
	}
	for _, operation := range []string{"add", "set"} {
		add(s.linkerd, "requestHeaders."+operation+"."+linkerdHeader, "add_linkerd_headers", func(r inheritor) bool { return !r.linkerd })
	}
	for _, domain := range slices.Sorted(maps.Keys(s.labels)) {
		for i := range s.labels[domain] {
			key := fmt.Sprintf("default_labels.%s.defaults[%d]", domain, i)
			add(true, ir.DefaultLabelField(i), key, func(r inheritor) bool { return r.labelDomain == domain })
		}
	}

	addHeaders := func(setting string, global ir.HeaderChanges, of func(inheritor) ir.HeaderChanges) {
		for i, field := range global.Fields(setting) {
			add(true, field, "defaults", func(r inheritor) bool {
				if i < len(global.Add) {
					return slices.Contains(of(r).Add, global.Add[i])
				}
				return slices.Contains(of(r).Remove, global.Remove[i-len(global.Add)])
			})
		}
	}
	addHeaders("requestHeaders", ir.HeaderChanges{Add: s.add.request, Remove: s.remove.request},
		func(r inheritor) ir.HeaderChanges { return r.RequestHeaders })
	addHeaders("responseHeaders", ir.HeaderChanges{Add: s.add.response, Remove: s.remove.response},
		func(r inheritor) ir.HeaderChanges { return r.ResponseHeaders })
}

// listenerKeys has the keys of the Module resource for the settings of listeners. The last record of a setting takes precedence.
var listenerKeys = []struct{ field, key string }{
	{"accessLog.path", "envoy_log_path"},
	{"accessLog.typedJson", "envoy_log_type"},
	{"accessLog.fields", "envoy_log_type"},
	{"accessLog.fields", "envoy_log_format"},
	{"accessLog.nestedFields", "envoy_log_format"},
	{"accessLog.format", "envoy_log_format"},
	{"allowChunkedLength", "allow_chunked_length"},
	{"bufferLimit", "buffer_limit_bytes"},
	{"envoyHeaders", "suppress_envoy_headers"},
	{"forwardClientCertDetails", "forward_client_cert_details"},
	{"headerCaseOverrides", "header_case_overrides"},
	{"headersWithUnderscoresAction", "headers_with_underscores_action"},
	{"http10", "enable_http10"},
	{"idleTimeout", "listener_idle_timeout_ms"},
	{"keepRequestId", "preserve_external_request_id"},
	{"maxRequestHeadersKb", "max_request_headers_kb"},
	{"mergeSlashes", "merge_slashes"},
	{"properCase", "proper_case"},
	{"rejectEscapedSlashes", "reject_requests_with_escaped_slashes"},
	{"serverName", "server_name"},
	{"setCurrentClientCertDetails", "set_current_client_cert_details"},
	{"stripMatchingHostPort", "strip_matching_host_port"},
	{"trustedProxies.header", "client_address_header"},
	{"trustedProxies.ranges", "trusted_proxies"},
	{"useRemoteAddress", "use_remote_address"},
}

func (s *settings) recordListenerSources(module map[string]any) {
	for _, row := range listenerKeys {
		if module[row.key] != nil {
			s.http.Sources = s.http.Sources.With(s.moduleSource(row.field, row.key))
		}
	}
}

func (s *settings) moduleSource(field, key string) ir.Source {
	return ir.Source{Field: field, Object: s.object.Ref, At: "spec.config." + key}
}

func (s *settings) defaultsSource(field, path string) ir.Source {
	return ir.Source{Field: field, Object: s.defaults.object.Ref, At: defaultsPath + "." + path}
}

func (s *settings) recordBreakerSources(module map[string]any) {
	for i := range s.breakers {
		b := &s.breakers[i]
		isUsedBy := func(r inheritor) bool {
			hasList := len(r.cluster.CircuitBreakers) > i && &r.cluster.CircuitBreakers[i] == b
			return hasList && (b.Priority == "high") == (r.forward.Priority == "high")
		}
		add := func(name string, limit *uint32) {
			switch field := "circuitBreaker." + name; {
			case limit == nil:
			case module["circuit_breakers"] != nil:
				s.sources.settings = append(s.sources.settings, globalSetting{s.moduleSource(field, "circuit_breakers"), isUsedBy})
			default:
				s.sources.settings = append(s.sources.settings, globalSetting{s.defaultsSource(field, "backends."+name), isUsedBy})
			}
		}
		add("maxConnections", b.MaxConnections)
		add("maxPendingRequests", b.MaxPendingRequests)
		add("maxRequests", b.MaxRequests)
		add("maxRetries", b.MaxRetries)
	}
}

// ownFieldsOf returns the settings of the Gateway API rule that a route comes from. Such a route never has a resolver or
// the default stats_name.
func ownFieldsOf(o *snapshot.Object, r *ir.Route) ownFields {
	own := ownFields{resolver: true, statsName: true}
	if spec, ok := o.Spec.(*gw.HTTPRouteSpec); ok && r.Rule > 0 && int(r.Rule) <= len(spec.Rules) {
		rule := &spec.Rules[r.Rule-1]
		own.timeout = rule.Timeouts != nil && *rule.Timeouts != gw.HTTPRouteTimeouts{}
		own.retry = rule.Retry != nil
	}
	return own
}
