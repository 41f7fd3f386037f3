package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file names the settings that no other object supplies, by the fields that the authors of routes and listeners write.

const (
	nginxAnnotation = "metadata.annotations.nginx.ingress.kubernetes.io/"
	nginxRedirect   = "permanent-redirect temporal-redirect"
)

// routeFields has the fields of a Gateway API rule, of a Mapping's or TCPMapping's spec, of ingress-nginx's annotations and of an
// Ingress's spec. A cell lists alternatives, and the first matching row applies. A rule's filters and further matches have records.
var routeFields = []struct{ field, rule, mapping, nginx, ingress string }{
	{field: "matches.share", rule: "backendRefs", mapping: "weight", nginx: "canary-weight"},
	{field: "matches.headers", rule: "matches[0].headers", mapping: "headers regex_headers"},
	{field: "matches.queryParams", rule: "matches[0].queryParams", mapping: "query_parameters regex_query_parameters"},
	{field: "matches.method", rule: "matches[0].method", mapping: "method"},
	{field: "matches", rule: "matches[0]", mapping: "prefix", ingress: "rules"},
	{field: "backendRefs", rule: "backendRefs", mapping: "service", ingress: "rules"},
	{field: "timeouts.request", rule: "timeouts.request timeouts.backendRequest", mapping: "timeout_ms"},
	{field: "timeouts.idle", rule: "timeouts.request", mapping: "idle_timeout_ms timeout_ms", nginx: "proxy-read-timeout proxy-send-timeout"},
	{field: "retry.perTryTimeout", rule: "timeouts.backendRequest", mapping: "retry_policy.per_try_timeout"},
	{field: "retry.attempts", rule: "retry.attempts retry", mapping: "retry_policy.num_retries retry_policy", nginx: "proxy-next-upstream-tries"},
	{field: "retry", rule: "retry", mapping: "retry_policy", nginx: "proxy-next-upstream"},
	{field: "urlRewrite.hostname", mapping: "host_rewrite", nginx: "upstream-vhost"},
	{field: "urlRewrite.hostnameOfBackend", mapping: "auto_host_rewrite"},
	{field: "urlRewrite", mapping: "rewrite", nginx: "rewrite-target"},
	{field: "rewrite", mapping: "regex_rewrite", nginx: "rewrite-target"},
	{field: "requestRedirect.statusCode", mapping: "redirect_response_code", nginx: nginxRedirect},
	{field: "requestRedirect.path.replaceFullPath", mapping: "path_redirect", nginx: nginxRedirect},
	{field: "requestRedirect.path.replacePrefixMatch", mapping: "prefix_redirect", nginx: nginxRedirect},
	{field: "requestRedirect.path", mapping: "regex_redirect", nginx: nginxRedirect},
	{field: "requestRedirect", mapping: "service", nginx: nginxRedirect},
	{field: "requestHeaders.remove", mapping: "remove_request_headers"},
	{field: "requestHeaders", mapping: "add_request_headers"},
	{field: "responseHeaders.remove", mapping: "remove_response_headers"},
	{field: "responseHeaders", mapping: "add_response_headers"},
	{field: "cors", mapping: "cors", nginx: "enable-cors"},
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

// ownField returns the field of a route's object that sets a setting.
func (d *Describer) ownField(r *ir.Route, field string) (path string, exists bool) {
	own := first(r.Origins)
	// The redirect to HTTPS has only the match of its object, and does not record whether that is an Ingress's default backend.
	isKnownMatch := isBelow(field, "matches") && own.Kind != "Ingress"
	if r.Own && r.Redirect != nil && !isKnownMatch {
		return "", false
	}
	// A path of an Ingress has one backend. A translator adds those of its canaries.
	hasCanary := own.Kind == "Ingress" && r.Forward != nil && len(r.Forward.Clusters) > 1
	if hasCanary && isBelow(field, "backendRefs") {
		return "", false
	}
	document := d.document(own)
	if record, isRecorded := r.Sources.Own(field); isRecorded && field != "matches.share" {
		if record.Field == "matches" {
			return longestPath(document, record.At, strings.TrimPrefix(field, "matches")), true
		}
		return record.At, true
	}
	for _, row := range routeFields {
		switch {
		case !isBelow(field, row.field):
			continue
		case own.Group == snapshot.EmissaryGroup:
			return findAny(document, "spec.", row.mapping)
		case row.ingress != "" && ingress.IsDefaultBackend(r):
			return findAny(document, "spec.", "defaultBackend backend")
		case own.Kind == "Ingress" && row.ingress != "":
			return findAny(document, "spec.", row.ingress)
		case own.Kind == "Ingress" && d.translatorOf(own) != "":
			return findAny(document, nginxAnnotation, row.nginx)
		case r.Rule > 0:
			return ruleField(document, r, row.rule, field)
		}
		break
	}
	return "", false
}

// ruleField returns the field of a route's rule for a setting. keys is the cell of routeFields.
func ruleField(document any, r *ir.Route, keys, field string) (path string, exists bool) {
	rule := fmt.Sprintf("spec.rules[%d].", r.Rule-1)
	path, exists = findAny(document, rule, keys)
	switch {
	case !exists:
	case isBelow(keys, "matches"):
		path = longestPath(document, rule+"matches[0]", strings.TrimPrefix(field, "matches"))
	case field == "timeouts.request" && usesBackendRequest(document, rule, r):
		path = rule + "timeouts.backendRequest"
	case isBelow(field, keys):
		path = longestPath(document, path, field[len(keys):])
	}
	return path, exists
}

// longestPath returns a path with as much of the rest as the document has.
func longestPath(document any, path, rest string) string {
	path, _ = find(document, path+rest)
	return path
}

// usesBackendRequest reports whether a rule's backendRequest is the request timeout, as it is for a route without retries.
func usesBackendRequest(document any, rule string, r *ir.Route) bool {
	written, _ := plain.ValueAt(document, rule+"timeouts.backendRequest").(string)
	timeout, err := time.ParseDuration(written)
	return err == nil && r.Forward != nil && r.Forward.Retry == nil && r.Forward.TimeoutMillis == timeout.Milliseconds()
}

// followsFromObject reports whether a route's object determines a setting without a field, as it does the default match.
func followsFromObject(r *ir.Route, field string) bool {
	if field == "backend.httpVersion" {
		return first(r.Origins).Kind == "GRPCRoute"
	}
	encloses := func(parent string) bool { return isBelow(field, parent) }
	return r.Own || slices.ContainsFunc([]string{"matches", "backendRefs", "response"}, encloses)
}

// listenerOwner returns the object that sets a setting of a listener which has no record. It is zero for a default listener.
func listenerOwner(o origin) (owner snapshot.Ref, isKnown bool) {
	port, host := first(o.listener.Origins), first(o.chain.Origins)
	isOfGateway := port.Group == api.KindGateway.Group
	if !isOfGateway {
		host = first(o.chain.RouteOrigins(o.listener))
	}
	switch setting, _, _ := strings.Cut(o.field, "."); setting {
	case "address", "port", "service", "udp", "statPrefix":
		return port, true
	case "proxyProtocol", "trustedHops":
		if !isOfGateway {
			return port, true
		}
	case "serverNames", "transport":
		return host, true
	case "tls":
		if isOfGateway || o.chain.TCP == nil { // A TCPMapping takes the settings of a Host or TLSContext.
			return host, true
		}
	}
	return snapshot.Ref{}, false
}
