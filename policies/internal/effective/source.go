package effective

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Source maps the fields of an input to the fields of its source object.
type Source struct {
	api sourceAPI
	// at is the rule, path or listener that the input comes from; "" for the whole spec.
	at string
	// hosts overrides the field that names the hosts.
	hosts string
	// timeout and attempts override the fields of timeout_ms and retries.attempts if a header sets them.
	timeout, attempts string
	// grpc is set for a GRPCRoute, whose rules have no fields for paths, timeouts or retries.
	grpc bool
	// object and route are set for an HTTP route.
	object *snapshot.Object
	route  *ir.Route
}

type sourceAPI uint8

const (
	otherAPI sourceAPI = iota
	mappingAPI
	tcpMappingAPI
	ingressAPI
	knativeAPI
	gatewayAPI
	hostAPI
	hostContextAPI
	listenerAPI
)

var dialects = map[sourceAPI]ir.Dialect{
	mappingAPI: ir.DialectMapping, tcpMappingAPI: ir.DialectMapping, ingressAPI: ir.DialectIngress, knativeAPI: ir.DialectKnative, gatewayAPI: ir.DialectRule,
}

// inputSettings maps the fields of input.route to the settings of ir.OwnFields.
var inputSettings = map[string]string{
	"match": "matches", "regexes": "matches", "match.path": "matches.path", "match.headers": "matches.headers", "match.query": "matches.queryParams",
	"rewrite": "urlRewrite.path", "rewrite.pattern": "rewrite.pattern", "rewrite.substitution": "rewrite.substitution",
	"rewrite.host": "urlRewrite.hostname", "rewrite.auto_host": "urlRewrite.hostnameOfBackend",
	"redirect": "requestRedirect", "redirect.host": "requestRedirect.hostname", "redirect.path": "requestRedirect.path.replaceFullPath",
	"redirect.pattern": "requestRedirect.path.pattern", "backends": "backendRefs", "weight": "matches.share",
	"timeout_ms": "timeouts.request", "idle_timeout_ms": "timeouts.idle", "connect_timeout_ms": "backend.connectTimeout",
	"retries": "retry", "retries.attempts": "retry.attempts", "retries.per_try_timeout_ms": "retry.perTryTimeout",
	"auth.bypassed": "authService.bypass", "auth.context": "authService.contextExtensions", "rate_limit": "globalRateLimit",
	"protocol": "backend.httpVersion", "cors": "cors", "upgrades": "upgrades", "circuit_breaker": "circuitBreaker",
	"load_balancer": "loadBalancer", "load_balancer.session_persistence": "sessionPersistence",
}

// otherFields has the source fields for the input fields that are not one setting of a route, such as its hosts or all its header
// changes. A leading "." is relative to Source.at.
var otherFields = map[sourceAPI]map[string]string{
	mappingAPI:    {"hosts": ".hostname", "redirect": ".host_redirect", "mirrors": ".service"},
	tcpMappingAPI: {"hosts": ".host", "name": ".host", "tls": ".host", "ports": ".port"},
	knativeAPI:    {"header_changes": ".appendHeaders"},
	gatewayAPI: {
		"hosts": "spec.hostnames", "ports": "spec.parentRefs", "cleartext": "spec.parentRefs", "parents": "spec.parentRefs",
		"match": ".matches", "regexes": ".matches", "header_changes": ".filters", "mirrors": ".filters",
	},
	hostAPI: {
		"name": ".hostname", "cleartext": ".requestPolicy.insecure.action", "tls": ".tlsSecret", "tls.min_version": ".tls.min_tls_version",
		"tls.max_version": ".tls.max_tls_version", "tls.cipher_suites": ".tls.cipher_suites", "tls.alpn": ".tls.alpn_protocols", "tls.client_certificate": ".tls.cert_required",
	},
	hostContextAPI: {"name": ".hostname", "cleartext": ".requestPolicy.insecure.action", "tls": ".tlsContext"},
	listenerAPI:    {"name": ".hostname", "ports": ".port", "protocol": ".protocol", "cleartext": ".protocol", "tls": ".tls"},
}

// Field returns the source field for a path such as "retries.attempts", or the nearest enclosing field. The object need not have it.
// A path below spec or metadata is returned unchanged.
func (s Source) Field(path string) string { return s.locate(path, s.ownFields().ToWrite) }

// Cite is like Field, but prefers the field that has set the value, as regex_headers can for "match.headers". It decodes the object.
func (s Source) Cite(path string) string {
	// An Ingress has one field for each setting. It can also have thousands of routes, each of which would decode it.
	hasAlternatives := s.api == mappingAPI || s.api == gatewayAPI
	var document any
	if s.route == nil || !hasAlternatives || json.Unmarshal(s.object.Raw, &document) != nil {
		return s.Field(path)
	}
	own := s.ownFields()
	return s.locate(path, func(setting string) string {
		if _, isInherited := s.route.Sources.Of(setting); isInherited {
			return own.ToWrite(setting)
		}
		return cmp.Or(own.Written(document, setting), own.ToWrite(setting))
	})
}

func (s Source) ownFields() ir.OwnFields {
	return ir.OwnFields{Dialect: dialects[s.api], At: cmp.Or(s.at, "spec"), Route: s.route}
}

// locate shortens a path until it has a source field. fieldOf returns the field of a setting, or "".
func (s Source) locate(path string, fieldOf func(setting string) string) string {
	if strings.HasPrefix(path, "spec") || strings.HasPrefix(path, "metadata") {
		return path
	}
	for _, prefix := range []string{"input.", "route.", "host.", "requested_"} {
		path = strings.TrimPrefix(path, prefix)
	}
	at := cmp.Or(s.at, "spec")
	for ; path != ""; path = parent(path, ".[") {
		switch field := otherFields[s.api][path]; {
		case path == "hosts" && s.hosts != "":
			return s.hosts
		case path == "timeout_ms" && s.timeout != "":
			return s.timeout
		case path == "retries.attempts" && s.attempts != "":
			return s.attempts
		case strings.HasPrefix(field, "."):
			return at + field
		case field != "":
			return field
		case s.hasSetting(path):
			if field := fieldOf(inputSettings[path]); field != "" {
				return field
			}
		}
	}
	return at
}

// hasSetting reports whether an input field is a setting, and the object's kind does not lack that part of its dialect.
func (s Source) hasSetting(path string) bool {
	switch {
	case s.api == tcpMappingAPI:
		return slices.Contains([]string{"backends", "weight", "idle_timeout_ms", "circuit_breaker"}, path)
	case s.grpc && (path == "timeout_ms" || path == "match.path" || ir.IsBelow(path, "retries")):
		return false
	}
	return inputSettings[path] != ""
}

func parent(path, separators string) string {
	return path[:max(strings.LastIndexAny(path, separators), 0)]
}

// SourceField returns the source field for a field of a route's input, such as "match".
func SourceField(f *ir.RouteFragment, path string) string {
	return routeSource(f.Origin, f).Cite(path)
}

const gatewayGroup = "gateway.networking.k8s.io"

func routeSource(o *snapshot.Object, f *ir.RouteFragment) Source {
	s := Source{at: f.At, object: o, route: f.Route}
	rule, _, inRule := strings.Cut(f.At, ".http.")
	switch spec, _ := o.Spec.(*v3alpha1.MappingSpec); {
	case spec != nil:
		s.api = mappingAPI
		usesDeprecatedHost := spec.Hostname == "" && spec.DeprecatedHost != ""
		if o.APIVersion == "getambassador.io/v2" || usesDeprecatedHost {
			s.hosts = "spec.host"
		}
	case o.Group == gatewayGroup:
		s.api, s.grpc = gatewayAPI, o.Kind == "GRPCRoute"
		if s.at == "" && f.Route.Rule > 0 {
			s.at = fmt.Sprintf("spec.rules[%d]", f.Route.Rule-1)
		}
	case inRule && o.GroupKind() == snapshot.KindKnativeIngress:
		s.api, s.hosts = knativeAPI, rule+".hosts"
	case inRule:
		s.api, s.hosts = ingressAPI, rule+".host"
	}
	return s
}

func streamSource(o *snapshot.Object) Source {
	switch {
	case o.GroupKind() == v3alpha1.KindTCPMapping:
		return Source{api: tcpMappingAPI}
	case o.Group == gatewayGroup && strings.HasSuffix(o.Kind, "Route"):
		return Source{api: gatewayAPI, at: "spec.rules[0]"}
	}
	return Source{}
}

func (s Source) regexField(part, name string) string {
	switch {
	case s.api != mappingAPI:
		return s.Field(part)
	case part == "match.query":
		return "spec.regex_query_parameters." + name
	case name == ":method":
		return "spec.method"
	}
	return "spec.regex_headers." + name
}

func (s Source) headerField(setting, inMapping string) string {
	if s.api == mappingAPI {
		return inMapping
	}
	return cmp.Or(s.ownFields().ToWrite(setting), s.Field("header_changes"))
}

// sourceRule holds the parts of a Gateway API rule that the IR does not preserve.
type sourceRule struct {
	Timeouts                  struct{ Request, BackendRequest string }
	Retry, SessionPersistence *struct{}
	BackendRefs               []struct {
		Name, Namespace string
		Port            uint32
	}
}

func (b *builder) rule(s Source) sourceRule {
	if b.rules == nil {
		var object struct{ Spec struct{ Rules []sourceRule } }
		_ = json.Unmarshal(b.object.Raw, &object) // the front end has decoded it already
		b.rules = object.Spec.Rules
	}
	var i int
	if _, err := fmt.Sscanf(s.at, "spec.rules[%d]", &i); err != nil || i >= len(b.rules) {
		return sourceRule{}
	}
	return b.rules[i]
}

// backendField returns the source field of a backend, and whether it is the first of several in its rule.
func (b *builder) backendField(s Source, to Backend) (field string, primary bool) {
	switch {
	case to.Mirror:
		return s.Field("mirrors"), false
	case to.Standby: // It is never the primary, even if the rule lists its Service too.
	case s.api == gatewayAPI:
		refs := b.rule(s).BackendRefs
		for i, ref := range refs {
			if ref.Name == to.Service && cmp.Or(ref.Namespace, b.object.Namespace) == to.Namespace && ref.Port == to.Port {
				return fmt.Sprintf("%s.backendRefs[%d]", s.at, i), i == 0 && len(refs) > 1
			}
		}
	case s.api == knativeAPI && strings.HasSuffix(s.at, "[0]"):
		for _, f := range b.own.Routes {
			primary = primary || f.At == parent(s.at, "[")+"[1]"
		}
	}
	return s.Field("backends"), primary
}
