package plan

// This file maps settings to the fields that authors write. A cell lists alternatives, and the first matching row applies.

const (
	nginxAnnotation = "metadata.annotations.nginx.ingress.kubernetes.io/"
	nginxRedirect   = "permanent-redirect temporal-redirect"
)

// routeFields has the fields of a Gateway API rule, of a Mapping's or TCPMapping's spec, of ingress-nginx's annotations and of an
// Ingress's spec.
var routeFields = []struct{ field, rule, mapping, nginx, ingress string }{
	{field: "matches.share", rule: "backendRefs", mapping: "weight", nginx: "canary-weight"},
	{field: "matches.headers", rule: "matches.headers", mapping: "headers regex_headers"},
	{field: "matches.queryParams", rule: "matches.queryParams", mapping: "query_parameters regex_query_parameters"},
	{field: "matches.method", rule: "matches.method", mapping: "method"},
	{field: "matches", rule: "matches", mapping: "prefix", ingress: "rules"},
	{field: "backendRefs", rule: "backendRefs", mapping: "service", ingress: "rules"},
	{field: "timeouts.request", rule: "timeouts.request timeouts.backendRequest", mapping: "timeout_ms"},
	{field: "timeouts.idle", rule: "timeouts.request", mapping: "idle_timeout_ms", nginx: "proxy-read-timeout proxy-send-timeout"},
	{field: "retry.perTryTimeout", rule: "timeouts.backendRequest", mapping: "retry_policy.per_try_timeout"},
	{field: "retry.attempts", rule: "retry.attempts retry", mapping: "retry_policy.num_retries retry_policy", nginx: "proxy-next-upstream-tries"},
	{field: "retry", rule: "retry", mapping: "retry_policy", nginx: "proxy-next-upstream"},
	{field: "urlRewrite.hostname", rule: "filters.urlRewrite.hostname", mapping: "host_rewrite", nginx: "upstream-vhost"},
	{field: "urlRewrite.hostnameOfBackend", mapping: "auto_host_rewrite"},
	{field: "urlRewrite", rule: "filters.urlRewrite.path", mapping: "rewrite", nginx: "rewrite-target"},
	{field: "rewrite", rule: "filters.urlRewrite.path", mapping: "regex_rewrite", nginx: "rewrite-target"},
	{field: "requestRedirect.statusCode", rule: "filters.requestRedirect", mapping: "redirect_response_code", nginx: nginxRedirect},
	{field: "requestRedirect.path.replaceFullPath", rule: "filters.requestRedirect", mapping: "path_redirect", nginx: nginxRedirect},
	{field: "requestRedirect.path.replacePrefixMatch", rule: "filters.requestRedirect", mapping: "prefix_redirect", nginx: nginxRedirect},
	{field: "requestRedirect.path", rule: "filters.requestRedirect", mapping: "regex_redirect", nginx: nginxRedirect},
	{field: "requestRedirect", rule: "filters.requestRedirect", mapping: "service", nginx: nginxRedirect},
	{field: "requestMirror", rule: "filters.requestMirror"},
	{field: "requestHeaders.remove", rule: "filters.requestHeaderModifier.remove", mapping: "remove_request_headers"},
	{field: "requestHeaders", rule: "filters.requestHeaderModifier", mapping: "add_request_headers"},
	{field: "responseHeaders.remove", rule: "filters.responseHeaderModifier.remove", mapping: "remove_response_headers"},
	{field: "responseHeaders", rule: "filters.responseHeaderModifier", mapping: "add_response_headers"},
	{field: "cors", rule: "filters.cors", mapping: "cors", nginx: "enable-cors"},
	{field: "upgrades", mapping: "allow_upgrade use_websocket"},
	{field: "priority", mapping: "priority"},
	{field: "errorPages", mapping: "error_response_overrides bypass_error_response_overrides", nginx: "custom-http-errors"},
	{field: "authService.bypass", mapping: "bypass_auth"},
	{field: "authService.contextExtensions", mapping: "auth_context_extensions"},
	{field: "globalRateLimit", mapping: "labels"},
	{field: "loadBalancer", mapping: "load_balancer", nginx: "upstream-hash-by load-balance"},
	{field: "circuitBreaker", mapping: "circuit_breakers"},
	{field: "healthCheck", mapping: "health_checks"},
	{field: "outlierDetection", mapping: "outlier_detection"},
	{field: "backend.connectTimeout", mapping: "connect_timeout_ms", nginx: "proxy-connect-timeout"},
	{field: "backend.idleTimeout", mapping: "cluster_idle_timeout_ms"},
	{field: "backend.maxConnectionLifetime", mapping: "cluster_max_connection_lifetime_ms"},
	{field: "backend.tcpKeepalive", mapping: "keepalive"},
	{field: "backend.httpVersion", mapping: "grpc", nginx: "backend-protocol"},
	{field: "backend.tls", mapping: "tls service", nginx: "backend-protocol"},
	{field: "backend.routing", mapping: "resolver dns_type", nginx: "service-upstream"},
	{field: "backend.ipFamilies", mapping: "enable_ipv6 enable_ipv4"},
	{field: "backend.respectDnsTtl", mapping: "respect_dns_ttl"},
	{field: "backend.statsName", mapping: "stats_name"},
}

// moduleField is a setting of listeners with its keys below spec.config of the Module resource.
type moduleField struct{ field, keys string }

// moduleFields has the settings that can have a value without the Module resource. defaults.yaml has the same names.
var moduleFields = []moduleField{
	{"serverName", "server_name"},
	{"envoyHeaders", "suppress_envoy_headers"},
	{"keepRequestId", "preserve_external_request_id"},
	{"http10", "enable_http10"},
	{"lenientHttp1", ""},
	{"clients", ""},
	{"useRemoteAddress", "use_remote_address"},
	{"accessLog", "envoy_log_format envoy_log_type envoy_log_path"},
}
