package irname

// AttributionLogFields are the names that the back end uses in the attribution log, sorted.
var AttributionLogFields = []string{
	"bytes_received", "bytes_sent", "client", "cluster", "duration_ms", "endpoint", "filter", "flags", "host", "method", "namespace",
	"path", "port", "protocol", "reason", "rejection", "request_id", "route_kind", "route_name", "rule", "server_name", "status",
	"tenant", "time", "trace_id", "upstream_failure", "user_agent",
}

// HasGRPCStatus is a CEL expression. Without it, response.grpc_status is a guess from the HTTP status, such as UNKNOWN for 200.
const HasGRPCStatus = "'grpc-status' in response.trailers || 'grpc-status' in response.headers"

// The field of the JSON logs for the gRPC status. It is not reserved, so a user's field with that name replaces it.
// Envoy's %GRPC_STATUS% would log UNKNOWN for a successful gRPC-Web call, whose status is in the body.
const (
	GRPCStatusField  = "grpc_status"
	GRPCStatusFormat = "%TYPED_CEL((" + HasGRPCStatus + ") ? response.grpc_status : null)%"
)

// RedactedDetails is a CEL expression for Envoy's response code details. It omits the query of a failed callback, with its
// authorization code, which the oauth2 filter appends.
const RedactedDetails = `response.code == 401 && response.code_details.contains(':') ? ` +
	`re.extract(response.code_details, '^([^:]*)', r'\1') : response.code_details`
