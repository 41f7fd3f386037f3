package emissary

import (
	"encoding/json"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// unvalidated decodes the object app/x without the schema of its CRD.
func unvalidated(t *testing.T, kind, spec string) *snapshot.Object {
	t.Helper()
	typed := map[string]any{
		"AuthService": &api.AuthServiceSpec{}, "Host": &api.HostSpec{}, "Listener": &api.ListenerSpec{}, "LogService": &api.LogServiceSpec{},
		"Mapping": &api.MappingSpec{}, "TCPMapping": &api.TCPMappingSpec{}, "TracingService": &api.TracingServiceSpec{},
	}[kind]
	var fields map[string]any
	if err := yaml.Unmarshal([]byte("{"+spec+"}"), &fields); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(compact(t, fields)), typed); err != nil {
		t.Fatal(err)
	}
	return objecttest.WithSpec(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: kind}, "x", typed)
}

// The front end does not rely on the schema, which rejects some of these values too.
func TestFieldsAreValidatedWithoutASchema(t *testing.T) {
	t.Parallel()
	const (
		mapping  = "prefix: /, service: web, "
		checked  = mapping + "grpc: true, resolver: endpoint, health_checks: [{health_check: "
		auth     = "auth_service: auth, "
		log      = "service: logs, driver: http, protocol_version: v3, "
		zipkin   = "service: zipkin, driver: zipkin, "
		listener = "protocol: HTTP, securityModel: XFP, "
		binding  = "hostBinding: {namespace: {from: ALL}}"
		files    = "cert_chain_file: /c, private_key_file: /k"
		closed   = "; error CH-AUTH-001"
	)
	others := documents(
		resource("Service", "web", "ports: [{port: 80}]"),
		resource("RateLimitService", "limits", "service: limits, protocol_version: v3"),
		resource("ConsulResolver", "consul", "address: consul:8500"),
	)
	for _, c := range []struct{ name, kind, spec, want string }{
		{"no health check", "Mapping", checked + "{}}]", "error CH-CLUSTER-007 spec.health_checks[0].health_check"},
		{"two health checks", "Mapping", checked + "{http: {path: /}, grpc: {upstream_name: a}}}]", "error CH-CLUSTER-007 spec.health_checks[0].health_check"},
		{"status 99", "Mapping", checked + "{http: {path: /, expected_statuses: [{min: 99, max: 200}]}}}]",
			"error CH-CLUSTER-007 spec.health_checks[0].health_check.http.expected_statuses[0]"},
		{"status 600", "Mapping", checked + "{http: {path: /, expected_statuses: [{min: 200, max: 600}]}}}]",
			"error CH-CLUSTER-007 spec.health_checks[0].health_check.http.expected_statuses[0]"},
		{"label without a value", "Mapping", mapping + `labels: {ambassador: [{g: [{generic_key: {value: ""}}]}]}`,
			"error CH-MAPPING-009 spec.labels[ambassador][0].g[0].generic_key.value"},
		{"label without a key", "Mapping", mapping + `labels: {ambassador: [{g: [{request_headers: {header_name: a, key: ""}}]}]}`,
			"error CH-MAPPING-009 spec.labels[ambassador][0].g[0].request_headers.key"},
		{"bypassed error responses", "Mapping", mapping + "bypass_error_response_overrides: true, error_response_overrides: [{on_status_code: 404}]",
			"warning CH-MAPPING-007 spec.error_response_overrides"},
		{"DNS type with Consul", "Mapping", mapping + "resolver: consul, dns_type: logical_dns", "warning CH-CLUSTER-007 spec.dns_type"},
		{"outlier detection above 1 KiB", "Mapping", mapping + `outlier_detection: "{consecutive_5xx: 3}` + strings.Repeat(" ", 1024) + `"`,
			"warning CH-MAPPING-007 spec.outlier_detection"},

		{"newline in the path prefix", "AuthService", auth + `path_prefix: "/a\n"`, "error CH-SERVICE-002 spec.path_prefix" + closed},
		{"body without a size", "AuthService", auth + "include_body: {allow_partial: true}", "error CH-SERVICE-002 spec.include_body.max_bytes" + closed},
		{"body of 4 GiB", "AuthService", auth + "include_body: {max_bytes: 4294967296}", "error CH-SERVICE-002 spec.include_body.max_bytes" + closed},
		{"default status on errors", "AuthService", auth + "status_on_error: {}", ""},

		{"huge flush interval", "LogService", log + "flush_interval_time: 100000000001", "error CH-SERVICE-002 spec.flush_interval_time"},
		{"flush size of 4 GiB", "LogService", log + "flush_interval_byte_size: 4294967296", "error CH-SERVICE-002 spec.flush_interval_byte_size"},

		{"relative endpoint", "TracingService", zipkin + "config: {collector_endpoint: spans}", "error CH-SERVICE-002 spec.config.collector_endpoint"},
		{"newline in the endpoint", "TracingService", zipkin + `config: {collector_endpoint: "/a\n"}`, "error CH-SERVICE-002 spec.config.collector_endpoint"},
		{"unnamed tag", "TracingService", zipkin + "custom_tags: [{literal: {value: a}}]", "error CH-SERVICE-002 spec.custom_tags[0].tag"},
		{"unnamed variable", "TracingService", zipkin + "custom_tags: [{tag: a, environment: {}}]", "error CH-SERVICE-002 spec.custom_tags[0].environment.name"},
		{"empty literal", "TracingService", zipkin + "custom_tags: [{tag: a, literal: {}}]", "error CH-SERVICE-002 spec.custom_tags[0].literal.value"},

		{"Listener on port 0", "Listener", listener + binding, "error CH-LISTENER-004 spec.port"},
		{"Listener on port 65536", "Listener", listener + "port: 65536, " + binding, "error CH-LISTENER-004 spec.port"},
		{"no host binding", "Listener", listener + "port: 80", "error CH-LISTENER-002 spec.hostBinding"},
		{"TCPMapping on port 0", "TCPMapping", "service: db", "error CH-TCP-001 spec.port"},

		{"preview URL", "Host", "previewUrl: {enabled: true}", "warning CH-HOST-005 spec.previewUrl"},
		{"Secret without a name", "Host", `tlsSecret: {name: ""}`, ""},
		{"redirect in tls", "Host", "tls: {" + files + ", redirect_cleartext_from: 8080}", "warning CH-TLS-007 spec.tls.redirect_cleartext_from"},
		{"server name in tls", "Host", "tls: {" + files + ", sni: a.test}", "warning CH-TLS-007 spec.tls.sni"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, others)
			w.snapshot = w.snapshot.Derive([]*snapshot.Object{unvalidated(t, c.kind, c.spec)}, nil, nil)
			want(t, w.translate(t, c.kind+"/x"), c.want)
		})
	}
}

func TestModuleValueMessages(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 70)
	for _, c := range []struct{ name, config, want string }{
		{"one string for a list", "trusted_proxies: 10.0.0.0/8", ""},
		{"number in a list of strings", "header_case_overrides: [A, 1]", `["A",1] is not a list of strings`},
		{"relative probe path", "liveness_probe: {enabled: true, prefix: alive}", `"alive" is not a valid path prefix`},
		{"fraction", "max_request_headers_kb: 1.5", "1.5 is not an integer from 0 to 8192"},
		{"huge timeout", "cluster_idle_timeout_ms: 1e15", "1000000000000000 is not an integer from 0 to 100000000000000"},
		{"long value", "merge_slashes: " + long, `"` + long[:59] + "... is not a boolean"},
		{"key that is not implemented", "debug_mode: true", "accepted, but has no effect yet"},
		{"gRPC service without a name", "grpc_stats: {services: [{method_names: [Get]}]}", "name and method_names are required"},
		{"gRPC service without methods", "grpc_stats: {services: [{name: shop}]}", "name and method_names are required"},
		{"bare range", "ip_allow: [10.0.0.0/8, {peer: 10.0.0.0/8}]", `"10.0.0.0/8" must be an object with one key`},
		{"entry without a range", "ip_allow: [{}, {peer: 10.0.0.0/8}]", "{} must be an object with one key"},
		{"certificate details", "forward_client_cert_details: APPEND_FORWARD, set_current_client_cert_details: {dns: true}", ""},
		{"list as a runtime value", "runtime_flags: {a: {b: [1]}}", `{"b":[1]} is not a valid runtime value`},
		{"domain without labels", "default_labels: {shop: null}", ""},
		{"empty list of labels", "default_labels: {shop: {defaults: []}}", ""},
		{"invalid label", `default_labels: {shop: {defaults: [{remote_address: {}}, {generic_key: {value: ""}}]}}`, "a value is required"},
		{"tls without client certificates", "tls: {server: {}}", "accepted, but has no effect, as in Emissary 4; use TLSContext"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f, _ := translateModule(t, c.config)
			wantValue(t, "messages", formatMessages(f), c.want)
		})
	}
}

func TestInvalidGlobalCORSIsNotApplied(t *testing.T) {
	t.Parallel()
	f, s := translateModule(t, `cors: {origins: "*", max_age: "1\n"}`)
	want(t, f, "error CH-MODULE-001 spec.config.cors.max_age")
	equal(t, "CORS", s.cors, "null")
}

func TestAdminPortWarnsOnlyIfTheFlagDiffers(t *testing.T) {
	t.Parallel()
	for port, expected := range map[string]string{"8001": "", "9001": "warning CH-MODULE-002 spec.config.admin_port"} {
		t.Run(port, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, moduleDoc("gw", "ambassador", "admin_port: "+port), func(o *Options) { o.ControlPorts = []uint32{8001} })
			want(t, w.translate(t, "Module/gw/ambassador"), expected)
		})
	}
}

func TestInvalidProxiesCloseTheAddressLists(t *testing.T) {
	t.Parallel()
	const closed = `{"closed":"trusted_proxies: the client address is not known"}`
	for name, c := range map[string]struct{ config, want string }{
		"allow list": {"ip_allow: [{remote: 10.0.0.0/8}]", closed},
		"deny list":  {"ip_deny: [{remote: 10.0.0.0/8}]", closed},
		"no list":    {"", "null"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			chain := chainOf(t, moduleDoc("gw", "ambassador", "trusted_proxies: [proxy], "+c.config))
			equal(t, "address rules", filter(chain, ir.FilterRBAC), c.want)
		})
	}
}

func TestGzipDefaultsGetEnvoysNames(t *testing.T) {
	t.Parallel()
	chain := chainOf(t, moduleDoc("gw", "ambassador", "gzip: {compression_level: DEFAULT, compression_strategy: DEFAULT}"))
	equal(t, "gzip", filter(chain, ir.FilterCompressor), `{"level":"DEFAULT_COMPRESSION","strategy":"DEFAULT_STRATEGY"}`)
}

func TestStatsPrefixHasNoControlCharacters(t *testing.T) {
	t.Parallel()
	wantValue(t, "prefix", statsPrefix(&api.ListenerSpec{StatsPrefix: "a\nb\x7fc"}, true, false), "a_b_c")
}

func TestL7DepthReplacesTrustedProxies(t *testing.T) {
	t.Parallel()
	w := newFixture(t, documents(moduleDoc("gw", "ambassador", "trusted_proxies: [10.0.0.0/8]"), strings.Replace(anyListener, "port:", "l7Depth: 1, port:", 1)))
	f := w.translate(t, "Listener/l")
	want(t, f, "warning CH-LISTENER-005 spec.l7Depth")
	wantValue(t, "trusted proxies", f.Listeners[0].Chain.TrustedProxies, ir.TrustedProxies{})
}

func TestLogServiceOmitsHeadersThatAreTurnedOff(t *testing.T) {
	t.Parallel()
	log := chainOf(t, resource("LogService", "log", "service: logs, driver: http, protocol_version: v3, "+
		"driver_config: {additional_log_headers: [{header_name: a, during_request: true, during_response: false}]}")).AccessLogs[0]
	equal(t, "headers", [][]string{log.RequestHeaders, log.ResponseHeaders, log.Trailers}, `[["a"],null,["a"]]`)
}

func TestRedirectReportsAnInvalidHostBeforeItsPath(t *testing.T) {
	t.Parallel()
	f := translateMapping(t, "prefix: /, host_redirect: true, service: 'a.test:0/new'")
	wantValue(t, "messages", formatMessages(f), `spec.service: found invalid port for service: "0" is not a number from 1 to 65535 (in "a.test:0/new")`)
}
