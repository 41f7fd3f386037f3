package ir

import (
	"cmp"
	"strings"
	"time"
)

// This file names the field of a route's own object for a setting, whereas Sources names those of other objects. Policy results
// and `chancery explain` both read it, so that they cite the same field.

// Dialect is a way of writing a route.
type Dialect uint8

// The dialects, with an example of OwnFields.At. The zero value has no fields.
const (
	DialectRule    Dialect = iota + 1 // "spec.rules[0]" of Gateway API
	DialectMapping                    // "spec"
	DialectNginx                      // the annotations of ingress-nginx, without a path
	DialectIngress                    // "spec.rules[0].http.paths[0]"
	DialectKnative                    // "spec.rules[0].http.paths[0].splits[0]"
)

const (
	nginxAnnotation = "metadata.annotations.nginx.ingress.kubernetes.io/"
	nginxRedirect   = "permanent-redirect temporal-redirect"
	noField         = "-"
)

// ownFields has the fields of each Source.Field in each dialect. The first row that encloses a setting applies.
//
// A cell starts with the field to write, or with "-" if the dialect has none. The other fields can also determine the value.
// "../" stands for the parent of OwnFields.At.
var ownFields = []struct{ setting, rule, mapping, nginx, ingress, knative string }{
	{setting: "matches.share", rule: "backendRefs", mapping: "weight", nginx: "canary-weight", knative: "percent"},
	{setting: "matches.headers", rule: "matches.headers", mapping: "headers regex_headers"},
	{setting: "matches.queryParams", rule: "matches.queryParams", mapping: "query_parameters regex_query_parameters"},
	{setting: "matches.method", rule: "matches.method", mapping: "method"},
	{setting: "matches.path", rule: "matches.path matches", mapping: "prefix", ingress: "path", knative: "../path"},
	{setting: "matches", rule: "matches", mapping: "prefix", ingress: "path", knative: "../path"},
	{setting: "backendRefs", rule: "backendRefs", mapping: "service", ingress: "backend", knative: "serviceName"},
	{setting: "timeouts.request", rule: "timeouts.request", mapping: "timeout_ms", knative: "../timeout"},
	{setting: "timeouts.idle", rule: "- timeouts.request", mapping: "idle_timeout_ms timeout_ms", nginx: "proxy-read-timeout proxy-send-timeout"},
	{setting: "retry.perTryTimeout", rule: "timeouts.backendRequest", mapping: "retry_policy.per_try_timeout"},
	{setting: "retry.attempts", rule: "retry.attempts retry", mapping: "retry_policy.num_retries retry_policy", nginx: "proxy-next-upstream-tries"},
	{setting: "retry", rule: "retry", mapping: "retry_policy", nginx: "proxy-next-upstream"},
	{setting: "urlRewrite.hostname", mapping: "host_rewrite", nginx: "upstream-vhost"},
	{setting: "urlRewrite.hostnameOfBackend", mapping: "auto_host_rewrite"},
	{setting: "urlRewrite", rule: "filters", mapping: "rewrite regex_rewrite", nginx: "rewrite-target", knative: "../rewriteHost"},
	{setting: "rewrite.pattern", mapping: "regex_rewrite.pattern", nginx: "rewrite-target"},
	{setting: "rewrite", mapping: "regex_rewrite", nginx: "rewrite-target"},
	{setting: "requestRedirect.statusCode", mapping: "redirect_response_code", nginx: nginxRedirect},
	{setting: "requestRedirect.path.replaceFullPath", mapping: "path_redirect", nginx: nginxRedirect},
	{setting: "requestRedirect.path.replacePrefixMatch", mapping: "prefix_redirect", nginx: nginxRedirect},
	{setting: "requestRedirect.path.pattern", mapping: "regex_redirect.pattern", nginx: nginxRedirect},
	{setting: "requestRedirect.path", mapping: "regex_redirect", nginx: nginxRedirect},
	{setting: "requestRedirect", rule: "filters", mapping: "service", nginx: nginxRedirect},
	{setting: "requestHeaders.remove", mapping: "remove_request_headers"},
	{setting: "requestHeaders", mapping: "add_request_headers"},
	{setting: "responseHeaders.remove", mapping: "remove_response_headers"},
	{setting: "responseHeaders", mapping: "add_response_headers"},
	{setting: "cors", rule: "filters", mapping: "cors", nginx: "enable-cors"},
	{setting: "upgrades", mapping: "allow_upgrade use_websocket"},
	{setting: "priority", mapping: "priority"},
	{setting: "errorPages", mapping: "error_response_overrides bypass_error_response_overrides", nginx: "custom-http-errors"},
	{setting: "authService.bypass", mapping: "bypass_auth"},
	{setting: "authService.contextExtensions", mapping: "auth_context_extensions"},
	{setting: "globalRateLimit", mapping: "labels"},
	{setting: "loadBalancer", mapping: "load_balancer", nginx: "upstream-hash-by load-balance"},
	{setting: "sessionPersistence", rule: "sessionPersistence"},
	{setting: "circuitBreaker", mapping: "circuit_breakers"},
	{setting: "healthCheck", mapping: "health_checks"},
	{setting: "outlierDetection", mapping: "outlier_detection"},
	{setting: "backend.connectTimeout", mapping: "connect_timeout_ms", nginx: "proxy-connect-timeout"},
	{setting: "backend.idleTimeout", mapping: "cluster_idle_timeout_ms"},
	{setting: "backend.maxConnectionLifetime", mapping: "cluster_max_connection_lifetime_ms"},
	{setting: "backend.tcpKeepalive", mapping: "keepalive"},
	{setting: "backend.httpVersion", mapping: "grpc", nginx: "backend-protocol"},
	{setting: "backend.tls", mapping: "tls service", nginx: "backend-protocol"},
	{setting: "backend.routing", mapping: "resolver dns_type", nginx: "service-upstream"},
	{setting: "backend.ipFamilies", mapping: "enable_ipv6 enable_ipv4"},
	{setting: "backend.respectDnsTtl", mapping: "respect_dns_ttl"},
	{setting: "backend.statsName", mapping: "stats_name"},
}

// OwnFields locates the settings of a route in the part of its object that defines it.
type OwnFields struct {
	Dialect Dialect
	At      string
	// Route is nil for a TCP route.
	Route *Route
}

// ToWrite returns the field with which the author would set a setting, or "". The object need not have it.
func (o OwnFields) ToWrite(setting string) string {
	if filter, isRecorded := o.filter(setting); isRecorded {
		return filter
	}
	key, _, _ := strings.Cut(o.cell(setting), " ")
	if key == "" || key == noField {
		return ""
	}
	return o.path(key)
}

// Written returns the field that sets a setting in the object's decoded JSON, or "".
func (o OwnFields) Written(document any, setting string) string {
	if filter, isRecorded := o.filter(setting); isRecorded {
		return filter
	}
	switch {
	case setting == "timeouts.request" && o.usesBackendRequest(document):
		return o.path("timeouts.backendRequest")
	case setting == "timeouts.idle" && o.forward().IdleTimeoutMillis == nil: // No field has implied a value.
		return ""
	}
	for key := range strings.FieldsSeq(o.cell(setting)) {
		path, value := FindField(document, o.path(key))
		if value == nil || key == "filters" { // A filter that sets the setting has a record.
			continue
		}
		if o.Dialect == DialectRule && IsBelow(setting, key) { // The names below the key agree too, as in "retry.codes".
			path, _ = FindField(document, path+setting[len(key):])
		}
		return path
	}
	return ""
}

func (o OwnFields) cell(setting string) string {
	for _, row := range ownFields {
		if IsBelow(setting, row.setting) {
			return [...]string{
				DialectRule: row.rule, DialectMapping: row.mapping, DialectNginx: row.nginx, DialectIngress: row.ingress, DialectKnative: row.knative,
			}[o.Dialect]
		}
	}
	return ""
}

// path returns the whole path for a field of a cell.
func (o OwnFields) path(key string) string {
	switch {
	case o.Dialect == DialectNginx:
		return nginxAnnotation + key
	case strings.HasPrefix(key, "../"):
		return o.At[:strings.LastIndexByte(o.At, '.')+1] + strings.TrimPrefix(key, "../")
	case IsBelow(key, "matches"):
		record, _ := o.record("matches") // The first match of a rule has none.
		return cmp.Or(record.At, o.At+".matches[0]") + strings.TrimPrefix(key, "matches")
	}
	return o.At + "." + key
}

func (o OwnFields) record(setting string) (Source, bool) {
	if o.Route == nil {
		return Source{}, false
	}
	return o.Route.Sources.Own(setting)
}

// filter returns the path of the rule's filter that sets a setting.
func (o OwnFields) filter(setting string) (path string, isRecorded bool) {
	record, isRecorded := o.record(setting)
	return record.At, isRecorded && record.Field != "matches"
}

func (o OwnFields) forward() *Forward {
	if o.Route == nil || o.Route.Forward == nil {
		return &Forward{}
	}
	return o.Route.Forward
}

// usesBackendRequest reports whether the request timeout follows from a rule's backendRequest.
func (o OwnFields) usesBackendRequest(document any) bool {
	_, value := FindField(document, o.path("timeouts.backendRequest"))
	written, _ := value.(string)
	perTry, err := time.ParseDuration(written)
	if err != nil {
		return false
	}
	f := o.forward()
	if f.Retry == nil {
		return f.TimeoutMillis == perTry.Milliseconds()
	}
	// With inherited retries, the timeout is the time for all tries. With the rule's own, the request has no limit.
	_, request := FindField(document, o.path("timeouts.request"))
	staysUnlimited := f.TimeoutMillis == 0 && perTry > 0
	return request == nil && !staysUnlimited
}
