package emissary

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file warns about fields that are valid but have no effect in combination with others.

// warnIfSet warns about each of the space-separated fields that is set in value, a part of a spec at path.
func (l *translation) warnIfSet(code *snapshot.Code, path string, value any, fields, condition string) {
	var set map[string]any
	if text, err := json.Marshal(value); l.derived != nil || err != nil || json.Unmarshal(text, &set) != nil {
		return
	}
	for field := range strings.FieldsSeq(fields) {
		if v := set[field]; v != nil && v != false && v != "" {
			l.warn(code, path+"."+field, "has no effect "+condition, "remove the field")
		}
	}
}

// Fields of a Mapping that only apply to forwarded requests, and to its cluster.
const (
	forwardFields = "rewrite regex_rewrite auto_host_rewrite timeout_ms idle_timeout_ms retry_policy priority allow_upgrade use_websocket " +
		"add_linkerd_headers add_request_headers remove_request_headers labels"
	clusterFields = "host_rewrite tls grpc resolver load_balancer circuit_breakers keepalive health_checks outlier_detection cluster_tag stats_name " +
		"connect_timeout_ms cluster_idle_timeout_ms cluster_max_connection_lifetime_ms dns_type respect_dns_ttl enable_ipv4 enable_ipv6"
)

const (
	withoutDNS  = "on a service that is not resolved through DNS"
	withoutIPv6 = "has no effect unless enable_ipv6 is true"
)

func (l *translation) ineffectiveMappingFields(r *ir.Route, spec *api.MappingSpec) {
	switch {
	case r.Redirect != nil:
		l.warnIfSet(codeMappingNoEffect, "spec", spec, forwardFields+" "+clusterFields, "with host_redirect")
	case spec.Shadow:
		l.warnIfSet(codeMappingNoEffect, "spec", spec, forwardFields+" add_response_headers remove_response_headers cors bypass_auth "+
			"auth_context_extensions error_response_overrides bypass_error_response_overrides", "on a shadow, which copies the requests of another Mapping")
	case r.Forward != nil:
		l.ineffectiveForwardFields(r.Forward, spec)
	}
	if spec.AddResponseHeaders != nil {
		l.serverHeader(codeMappingNoEffect, "spec.add_response_headers", r.ResponseHeaders.Add, nil)
	}
	l.serverHeader(codeMappingNoEffect, "spec.remove_response_headers", nil, spec.RemoveResponseHeaders)
	l.ineffectiveCORSFields(codeMappingNoEffect, "spec.cors", spec.CORS)
	if _, set := spec.Headers[":authority"]; set && (spec.Hostname != "" || spec.DeprecatedHost != "") {
		l.warn(codeMappingNoEffect, "spec.headers[:authority]", "has no effect with hostname or host", "write the name in hostname")
	}
	if len(spec.AuthContextExtensions) > 0 && !spec.BypassAuth {
		if o := l.f.activeObject(l.v, api.KindAuthService); o == nil || o.Spec.(*api.AuthServiceSpec).Proto != "grpc" {
			l.warn(codeMappingNoEffect, "spec.auth_context_extensions", "has no effect without an AuthService that has proto: grpc", "")
		}
	}
}

func (l *translation) ineffectiveForwardFields(f *ir.Forward, spec *api.MappingSpec) {
	if spec.RetryPolicy != nil {
		l.ineffectiveRetry(codeMappingNoEffect, "spec.retry_policy", f.Retry)
		if perTry := f.Retry.PerTryTimeoutMillis; perTry != nil && f.TimeoutMillis > 0 && *perTry >= f.TimeoutMillis {
			l.warn(codeMappingNoEffect, "spec.retry_policy.per_try_timeout", fmt.Sprintf("has no effect: the whole request times out after %d ms", f.TimeoutMillis), "raise timeout_ms")
		}
	}
	needsDNS := f.AutoHostRewrite || spec.DNSType != "" || spec.RespectDNSTTL || spec.EnableIPv4 != nil || spec.EnableIPv6 != nil
	if needsDNS && len(l.out.Clusters) > 0 && l.out.Clusters[0].DNSFamily == "" {
		fields := "auto_host_rewrite respect_dns_ttl enable_ipv4 enable_ipv6"
		if _, usesConsul := ir.ParseConsulSet(l.out.Clusters[0].EndpointSet); !usesConsul { // discoverByConsul reports dns_type.
			fields += " dns_type"
		}
		l.warnIfSet(codeMappingNoEffect, "spec", spec, fields, withoutDNS)
	}
}

func (l *translation) ineffectiveCORSFields(code *snapshot.Code, path string, cors *api.CORS) {
	if cors != nil && len(cors.Origins) == 0 {
		l.warnIfSet(code, path, cors, "methods headers exposed_headers credentials max_age", "without origins")
	}
}

func (l *translation) ineffectiveRetry(code *snapshot.Code, path string, retry *ir.RetryPolicy) {
	if retry != nil && retry.On == "retriable-status-codes" {
		l.warn(code, path+".retry_on", "has no effect unless an internal client sends x-envoy-retriable-status-codes", "use 5xx or gateway-error")
	}
}

// serverHeader warns about a change to the Server response header, which Envoy sets after it applies the route.
func (l *translation) serverHeader(code *snapshot.Code, path string, added []ir.HeaderValue, removed []string) {
	isServer := func(name string) bool { return strings.EqualFold(name, "server") }
	if slices.ContainsFunc(removed, isServer) || slices.ContainsFunc(added, func(h ir.HeaderValue) bool { return isServer(h.Name) }) {
		l.warn(code, path, "has no effect on the Server header, which Envoy overwrites", "set server_name in the Module resource")
	}
}

func (l *translation) ineffectiveTracingFields(driver string, config *api.TraceConfig) {
	const zipkinOnly = " collector_endpoint collector_endpoint_version trace_id_128bit shared_span_context"
	others := map[string]string{"zipkin": " service_name", "datadog": zipkinOnly, "opentelemetry": zipkinOnly + " collector_hostname"}
	l.warnIfSet(codeServiceNoEffect, "spec.config", config, "access_token_file collector_cluster propagation_modes"+others[driver], "with driver "+driver)
}

func (l *translation) ineffectiveTLSFields(path string, t *tlsSettings) {
	if t.keyFile != "" && t.certFile == "" {
		l.warn(codeTLSNoEffect, path+".private_key_file", "has no effect without cert_chain_file", "remove the field")
	}
	if t.caFile != "" && t.caSecret != "" {
		l.warn(codeTLSNoEffect, path+".cacert_chain_file", "has no effect with ca_secret", "remove the field")
	}
	if len(t.ciphers) > 0 && t.minVersion == "v1.3" {
		l.warn(codeTLSNoEffect, path+".cipher_suites", "has no effect on TLS 1.3, which is the only version allowed", "remove the field")
	}
}

// ineffectiveKeys runs after all keys of the Module resource have been read.
func (r *reader) ineffectiveKeys() {
	r.l.ineffectiveRetry(codeModuleNoEffect, r.path+".retry_policy", r.s.retry)
	r.l.serverHeader(codeModuleNoEffect, r.path+".defaults", r.s.add.response, r.s.remove.response)
	if !r.s.ipv4 && !r.s.ipv6 {
		r.l.warn(codeModuleNoEffect, r.path+".enable_ipv4", withoutIPv6, "set enable_ipv6: true")
	}
	if h := r.s.http; len(h.SetCurrentClientCertDetails) > 0 && h.ForwardClientCertDetails != "APPEND_FORWARD" && h.ForwardClientCertDetails != "SANITIZE_SET" {
		r.l.warn(codeModuleNoEffect, r.path+".set_current_client_cert_details", "has no effect unless forward_client_cert_details is APPEND_FORWARD or SANITIZE_SET", "")
	}
	if ports := r.l.f.options.ControlPorts; r.values["admin_port"] != nil && len(ports) > 0 && !slices.Contains(ports, r.s.bootstrap.AdminPort) {
		r.l.warn(codeModuleNoEffect, r.path+".admin_port", "has no effect: --admin-port takes precedence", "set --admin-port")
	}
}

// ineffectiveDefaultLabels is separate from ineffectiveKeys because it depends on another object, and the parsed keys are cached.
func (l *translation) ineffectiveDefaultLabels() {
	for _, domain := range slices.Sorted(maps.Keys(l.set.labels)) {
		if o := l.f.activeObject(l.v, api.KindRateLimitService); o == nil || l.rateLimitDomain(o.Spec.(*api.RateLimitServiceSpec)) != domain {
			l.warn(codeModuleNoEffect, "spec.config.default_labels."+domain, "has no effect without a RateLimitService for this domain", "")
		}
	}
}
