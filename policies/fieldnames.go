package policies

import (
	"cmp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// routePolicyFields maps the fields of a Mapping, by which merge policies name the settings of every API, to those of a RoutePolicy.
// An HTTPRoute rule has the same names for its own settings.
var routePolicyFields = map[string]string{
	"timeout_ms":                            "timeouts.request",
	"idle_timeout_ms":                       "timeouts.idle",
	"connect_timeout_ms":                    "backend.connectTimeout",
	"cluster_idle_timeout_ms":               "backend.idleTimeout",
	"retry_policy":                          "retry",
	"retry_policy.num_retries":              "retry.attempts",
	"retry_policy.retry_on":                 "retry.conditions",
	"retry_policy.per_try_timeout":          "retry.perTryTimeout",
	"circuit_breakers.max_connections":      "circuitBreaker.maxConnections",
	"circuit_breakers.max_pending_requests": "circuitBreaker.maxPendingRequests",
	"circuit_breakers.max_requests":         "circuitBreaker.maxRequests",
	"circuit_breakers.max_retries":          "circuitBreaker.maxRetries",
	"max_body_bytes":                        "bodyLimit.maxBytes",
	"allow_upgrade":                         "upgrades",
	"bypass_auth":                           "the exemption from the AuthService",
}

// fieldName returns the name that the author of an object knows for a field below a Mapping's spec.
func fieldName(o *snapshot.Object, field string) string {
	if o.Group == snapshot.EmissaryGroup {
		return field
	}
	return cmp.Or(routePolicyFields[field], field)
}

// numberFields are the numbers that a route can inherit. The last four exist only for Mappings.
var numberFields = []string{
	"timeout_ms", "idle_timeout_ms", "connect_timeout_ms", "cluster_idle_timeout_ms", "retry_policy.num_retries", "max_body_bytes",
	"circuit_breakers.max_connections", "circuit_breakers.max_pending_requests", "circuit_breakers.max_requests", "circuit_breakers.max_retries",
	"cluster_max_connection_lifetime_ms", "keepalive.idle_time", "keepalive.interval", "keepalive.probes",
}

// suggestNumberField returns the help for a name that is not in numberFields.
func suggestNumberField(name string) string {
	for _, field := range numberFields {
		if routePolicyFields[field] == name {
			return "use spec." + field
		}
	}
	return "use one of spec." + strings.Join(numberFields, ", spec.")
}
