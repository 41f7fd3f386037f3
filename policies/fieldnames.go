package policies

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fieldName returns the name that the author of an object knows for a field below a Mapping's spec.
func fieldName(o *snapshot.Object, field string) string {
	if o.Group == snapshot.EmissaryGroup {
		return field
	}
	if field == "bypass_auth" {
		return "the exemption from the AuthService"
	}
	return ir.RoutePolicyField(field)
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
		if ir.RoutePolicyField(field) == name {
			return "use spec." + field
		}
	}
	return "use one of spec." + strings.Join(numberFields, ", spec.")
}
