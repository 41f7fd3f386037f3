package envoy

import (
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	celv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/filters/cel/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
)

const (
	celTransportFailure = "connection.transport_failure_reason"
	// celTLSError leaves out two other transport failures: the reset of an established connection, which is an error of the "system
	// library", and the inspector's "TLS_error|" for a clear text connection, which the same port may serve.
	celTLSError = celTransportFailure + ".startsWith('TLS_error:') && " + celTransportFailure + ".contains('SSL routines')"
	// celNoFilterChain is true for a server name without a certificate.
	celNoFilterChain    = "response.code_details == 'filter_chain_not_found'"
	celHandshakeTimeout = "connection.termination_details == 'transport socket timeout was reached'"
)

// handshakeLog returns a listener's log of failed TLS handshakes. No filter chain's log has these connections.
func handshakeLog(f *checks.Errors) *accesslogv3.AccessLog {
	fields := map[string]string{
		"protocol":           "TLS",
		"client_certificate": "%DOWNSTREAM_PEER_SUBJECT%",
		"reason": "%CEL('transport_failure_reason' in connection ? " + celTransportFailure +
			" : 'code_details' in response ? response.code_details : connection.termination_details)%",
	}
	for _, name := range []string{"time", "client", "port", "server_name"} {
		fields[name] = connectionFields[name]
	}
	log := jsonLog(standardOutput, build.StringStruct(fields), f)
	log.Filter = expressionFilter(celTLSError+" || "+celNoFilterChain+" || "+celHandshakeTimeout, f)
	return log
}

// expressionFilter selects the entries for which a CEL expression is true. An expression that fails counts as false.
func expressionFilter(expression string, f *checks.Errors) *accesslogv3.AccessLogFilter {
	config := f.Pack("access_log.filter", &celv3.ExpressionFilter{Expression: expression})
	filter := &accesslogv3.ExtensionFilter{
		Name:       "envoy.access_loggers.extension_filters.cel",
		ConfigType: &accesslogv3.ExtensionFilter_TypedConfig{TypedConfig: config},
	}
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ExtensionFilter{ExtensionFilter: filter}}
}
