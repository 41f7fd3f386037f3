package endtoend

import (
	"cmp"
	"fmt"
	"strings"
)

const (
	emissaryV3 = "getambassador.io/v3alpha1"
	gatewayV1  = "gateway.networking.k8s.io/v1"
	chanceryV1 = "chancery.dev/v1alpha1"
)

// traits describe route shop/x independently of its API. Zero values are harmless defaults.
type traits struct {
	host, labels, header, regex, backend    string
	timeout, retries, weight                int
	bypass, upstreamTLS, https, rateLimited bool
	// minTLS adds the Host shop/x with this minimum version.
	minTLS string
	// gateway replaces the fields that name the parent of a Gateway API route.
	gateway string
	// with holds further manifests.
	with string
}

func (r traits) withDefaults() traits {
	r.host, r.backend = cmp.Or(r.host, "shop.test"), cmp.Or(r.backend, "web")
	return r
}

// manifests returns the route in a form, and the objects that it needs.
func (r traits) manifests(form string) string {
	return r.with + opt(host("shop/x", ", tls: {min_tls_version: v%s}"), r.minTLS) + routeForms[form](r)
}

// doc returns a manifest. id is "namespace/name", optionally followed by more metadata.
func doc(apiVersion, kind, id, spec string) string {
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {namespace: %q, name: %s}, spec: {%s}}\n", apiVersion, kind, namespace, name, spec)
}

func host(id, fields string) string {
	return doc(emissaryV3, "Host", id, "hostname: shop.test, tlsSecret: {name: cert}"+fields)
}

// opt formats a value unless it is zero.
func opt[T comparable](format string, value T) string {
	if value == *new(T) {
		return ""
	}
	if !strings.Contains(format, "%") {
		return format
	}
	return fmt.Sprintf(format, value)
}

func (r traits) id() string { return "shop/x, labels: {" + r.labels + "}" }

func (r traits) upstream() string {
	return fmt.Sprintf("service: '%s%s:80'", opt("https://", r.upstreamTLS), r.backend) + opt(", weight: %d", r.weight)
}

func (r traits) mapping() string {
	return fmt.Sprintf("hostname: %q, prefix: %q, %s", r.host, cmp.Or(r.regex, "/a/"), r.upstream()) + opt(", prefix_regex: true", r.regex) +
		opt(", timeout_ms: %d", r.timeout) + opt(", retry_policy: {retry_on: 5xx, num_retries: %d}", r.retries) + opt(", bypass_auth: true", r.bypass) +
		opt(", add_request_headers: {%s: {value: v}}", r.header) + opt(", labels: {ambassador: [{g: [{remote_address: {key: remote_address}}]}]}", r.rateLimited)
}

// stable is the route that a weighted Mapping shares its traffic with.
func (r traits) stable() string {
	return opt(doc(emissaryV3, "Mapping", "shop/stable", "hostname: shop.test, prefix: /a/, service: next"), r.weight)
}

// defaults expresses the traits as global defaults, for APIs that inherit them.
func (r traits) defaults() string {
	return doc(emissaryV3, "Module", "platform/ambassador", "config: {"+opt("cluster_request_timeout_ms: %d", r.timeout)+
		opt("retry_policy: {retry_on: 5xx, num_retries: %d}", r.retries)+opt("defaults: {httpmapping: {add_request_headers: {%s: {value: v}}}}", r.header)+
		opt("default_label_domain: ambassador, default_labels: {ambassador: {defaults: [{remote_address: {key: remote_address}}]}}", r.rateLimited)+"}")
}

// settingsPolicy attaches settings to the Gateway API route shop/x.
func settingsPolicy(kind, settings string) string {
	return doc(chanceryV1, "RoutePolicy", "shop/settings", "targetRefs: [{group: gateway.networking.k8s.io, kind: "+kind+", name: x}], "+settings)
}

func (r traits) gatewayRoute(kind, listener, rule string) string {
	name, namespace, _ := strings.Cut(r.backend, ".")
	backends := opt("{name: next, port: 80, weight: %d}, ", (100-r.weight)%100) + "{name: " + name + opt(", namespace: %s", namespace) + ", port: 80" + opt(", weight: %d", r.weight) + "}"
	rule += opt(", filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: %s, value: v}]}}]", r.header)
	spec := "parentRefs: [{" + cmp.Or(r.gateway, "name: gw, namespace: platform") + ", sectionName: " + listener + "}], " +
		opt("hostnames: ['"+r.host+"'], ", listener != "tcp" && listener != "udp") + "rules: [{backendRefs: [" + backends + "]" + rule + "}]"
	return doc(gatewayV1, kind, r.id(), spec) +
		opt(doc(gatewayV1, "BackendTLSPolicy", "shop/tls", "targetRefs: [{group: '', kind: Service, name: web}], "+
			"validation: {hostname: shop.test, wellKnownCACertificates: System}"), r.upstreamTLS) +
		opt(settingsPolicy(kind, "globalRateLimit: {descriptors: [{entries: [{clientAddress: true}]}]}"), r.rateLimited)
}

// appProtocolBackend returns the backend's name, and its Service if that asks for TLS with appProtocol.
func (r traits) appProtocolBackend() (name, manifest string) {
	if r.upstreamTLS {
		return "secure", doc("v1", "Service", "shop/secure", "ports: [{port: 80, appProtocol: https}]")
	}
	return r.backend, ""
}

func (r traits) ingress() string {
	backend, service := r.appProtocolBackend()
	return doc("networking.k8s.io/v1", "Ingress", r.id(), fmt.Sprintf("ingressClassName: c, rules: [{host: %q, http: {paths: [{path: /a, pathType: Prefix, "+
		"backend: {service: {name: %s, port: {number: 80}}}}]}}]", r.host, backend)) + service + r.defaults()
}

func asMapping(r traits) string { return doc(emissaryV3, "Mapping", r.id(), r.mapping()) + r.stable() }
func asPage(r traits) string    { return doc("example.com/v1", "Page", r.id(), "") }

// routeForms return the manifests of each form. fixture.route adds the Wasm module of a form that has one.
var routeForms = map[string]func(traits) string{
	"Mapping": asMapping, "ir-change": asMapping,
	"module-object": func(r traits) string { return asPage(r) + r.stable() },
	"module-fragment": func(r traits) string {
		// Phase lower cannot add a cluster, so the fragment uses those of the platform's Mappings.
		lend := func(name, service string) string {
			return doc(emissaryV3, "Mapping", "platform/"+name, "hostname: platform.test, prefix: /"+name+"/, service: '"+service+".shop:80'")
		}
		return asPage(r) + lend("backend", opt("https://", r.upstreamTLS)+r.backend) + lend("stable", "next")
	},
	"Mapping-v2": func(r traits) string {
		spec := strings.NewReplacer(`hostname: "*.test", `, "", "hostname:", "host:", "{remote_address: {key: remote_address}}", "remote_address").Replace(r.mapping())
		return doc("getambassador.io/v2", "Mapping", r.id(), spec) + r.stable()
	},
	"annotation": func(r traits) string {
		config := "{apiVersion: " + emissaryV3 + ", kind: Mapping, name: x, " + r.mapping() + "}"
		return doc("v1", "Service", fmt.Sprintf("%s, annotations: {getambassador.io/config: %q}", r.id(), config), "ports: [{port: 80}]") + r.stable()
	},
	"TCPMapping": func(r traits) string {
		at := fmt.Sprintf("port: 8443, host: %q, ", r.host)
		return doc(emissaryV3, "TCPMapping", r.id(), at+r.upstream()) + opt(doc(emissaryV3, "TCPMapping", "shop/stable", at+"service: next"), r.weight)
	},
	"Ingress": traits.ingress,
	"Knative": func(r traits) string {
		backend, service := r.appProtocolBackend()
		splits := opt("{serviceName: next, percent: %d}, ", (100-r.weight)%100) + "{serviceName: " + backend + opt(", percent: %d", r.weight) + "}"
		return service + r.defaults() + doc("networking.internal.knative.dev/v1alpha1", "Ingress", r.id(),
			fmt.Sprintf("rules: [{hosts: [%q], http: {paths: [{splits: [%s]%s}]}}]", r.host, splits, opt(", timeout: %dms", r.timeout)+opt(", appendHeaders: {%s: v}", r.header)))
	},
	"HTTPRoute": func(r traits) string {
		return r.gatewayRoute("HTTPRoute", "http"+opt("s", r.https), opt(", timeouts: {request: %dms}", r.timeout)+opt(", retry: {attempts: %d}", r.retries)+
			opt(", matches: [{path: {type: RegularExpression, value: %q}}]", r.regex))
	},
	"GRPCRoute": func(r traits) string {
		return r.gatewayRoute("GRPCRoute", "http"+opt("s", r.https), opt(", matches: [{headers: [{type: RegularExpression, name: h, value: %q}]}]", r.regex)) +
			opt(settingsPolicy("GRPCRoute", "timeouts: {request: %dms}"), r.timeout) + opt(settingsPolicy("GRPCRoute", "retry: {attempts: %d}"), r.retries)
	},
	"TLSRoute": func(r traits) string { return r.gatewayRoute("TLSRoute", "tls", "") },
	"TCPRoute": func(r traits) string { return r.gatewayRoute("TCPRoute", "tcp", "") },
	"UDPRoute": func(r traits) string { return r.gatewayRoute("UDPRoute", "udp", "") },
}
