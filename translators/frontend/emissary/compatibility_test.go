package emissary

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
)

func TestEnvironmentExpansion(t *testing.T) {
	t.Setenv("HOST_IP", "192.0.2.7")
	t.Setenv("PRIVATE", `a"b`)
	t.Setenv("CONSUL_HTTP_TOKEN", "token")
	tenants := func(o *Options) { o.TenantVariables = []string{"HOST_IP"} }
	for _, c := range []struct{ namespace, written, value, diagnostic string }{
		{"gw", "/$PRIVATE/x", `/a"b/x`, "info CH-ENV-002 spec.rewrite"},
		{"app", "/${HOST_IP}x", "/192.0.2.7x", "info CH-ENV-002 spec.rewrite"},
		{"app", "/$PRIVATE", "/$PRIVATE", "warning CH-ENV-001 spec.rewrite"},
		{"gw", "/${NOT_SET}", "/${NOT_SET}", "warning CH-ENV-001 spec.rewrite"},
		{"gw", "/$CONSUL_HTTP_TOKEN", "/$CONSUL_HTTP_TOKEN", "warning CH-ENV-001 spec.rewrite"},
		{"app", "/$metadata", "/$metadata", ""},
	} {
		w := newFixture(t, fmt.Sprintf(`{kind: Mapping, metadata: {name: m, namespace: %s}, spec: {prefix: /, service: s, rewrite: %q}}`, c.namespace, c.written), tenants)
		f := w.translate(t, "Mapping/"+c.namespace+"/m")
		want(t, f, c.diagnostic)
		equal(t, c.written, route(t, f).Route.Forward.PrefixRewrite, strconv.Quote(c.value))
	}

	w := newFixture(t, documents(anyListener, moduleDoc("gw", "ambassador", `lua_scripts: "-- $PRIVATE"`),
		`{kind: TracingService, metadata: {name: t}, spec: {service: "${HOST_IP}:8126", driver: datadog, custom_tags: [{tag: p, request_header: {name: ":path"}}]}}`,
		`{kind: ConsulResolver, metadata: {name: c}, spec: {address: "${PRIVATE}.test"}}`,
		`{kind: Mapping, metadata: {name: m}, spec: {prefix: /, service: s, resolver: c}}`), tenants)
	chain, collector := w.translate(t, "Listener/l").Listeners[0].Chain, cluster(t, w.translate(t, "TracingService/t"))
	equal(t, "script", chain.Filters[0].Config, `{"script":"-- a\"b"}`)
	if collector.Host != "192.0.2.7" || chain.Tracing.Cluster != collector.Name {
		t.Errorf("tracing %+v goes to %+v", chain.Tracing, collector)
	}
	want(t, w.translate(t, "ConsulResolver/c"), "error CH-ENV-001 spec.address")
	if resolver, _ := w.ConsulInView(snapshot.NewView(w.snapshot), w.snapshot.Get(api.KindMapping, "app", "m")); resolver != nil {
		t.Error("a resolver with a forbidden variable is queried")
	}
}

func TestModuleSpellings(t *testing.T) {
	f, s := translateModule(t, `cors: {origins: "http://a,http://b", methods: "GET, PATCH", headers: X-Cart, max_age: 60, credentials: "true", other: 1},
		circuit_breakers: [{priority: HIGH, max_requests: "9"}], retry_policy: {retry_on: 5xx, num_retries: "2"}, max_request_headers_kb: 0,
		default_labels: {d: {defaults: [{remote_address: null}]}}, runtime_flags: {share: {numerator: 5}},
		envoy_log_type: json, envoy_log_format: {a: "%PROTOCOL%", http: {status: "%RESPONSE_CODE%"}, v: 1}`)
	want(t, f, "warning CH-MODULE-003 spec.config.cors.other; warning CH-MODULE-002 spec.config.default_labels.d")
	equal(t, "cors", s.cors, `{"origins":["http://a","http://b"],"methods":"GET, PATCH","headers":"X-Cart","maxAge":"60","credentials":true,"global":true}`)
	equal(t, "others", []any{s.breakers, s.retry, s.labels, s.http.AccessLogs[0].NestedJSON},
		`[[{"priority":"high","maxRequests":9}],{"on":"5xx","numRetries":2},{"d":[{"kind":"remote_address"}]},{"http":{"status":"%RESPONSE_CODE%"},"v":1}]`)
}

func TestModuleShortForms(t *testing.T) {
	f, s := translateModule(t, `diagnostics: null, liveness_probe: false, enable_grpc_web: null, cluster_request_timeout_ms: 1500.5`)
	want(t, f, "")
	equal(t, "probes", []any{len(s.probes), s.probes[0].prefix, s.bootstrap.LocalDiagnostics}, `[1,"/ambassador/v0/check_ready",true]`)
	equal(t, "filters and timeout", []any{len(s.filters), s.timeout}, `[1,1501]`)
}

func TestIneffectiveFieldsAreReported(t *testing.T) {
	const mapping = "prefix: /, service: 192.0.2.1, "
	for _, c := range []struct{ kind, spec, field string }{
		{"Mapping", mapping + "remove_response_headers: [Server]", "remove_response_headers"},
		{"Mapping", mapping + "add_response_headers: {server: {value: x}}", "add_response_headers"},
		{"Mapping", mapping + "host_redirect: true, timeout_ms: 5", "timeout_ms"},
		{"Mapping", mapping + "shadow: true, rewrite: /x", "rewrite"},
		{"Mapping", mapping + "auto_host_rewrite: true", "auto_host_rewrite"},
		{"Mapping", mapping + "retry_policy: {retry_on: 5xx, per_try_timeout: 10s}", "retry_policy.per_try_timeout"},
		{"Mapping", mapping + "cors: {methods: [GET]}", "cors.methods"},
		{"Mapping", mapping + `outlier_detection: "true"`, "outlier_detection"},
		{"Mapping", mapping + "error_response_overrides: [{on_status_code: 404, body: {text_format_source: {filename: /f}}}]", "error_response_overrides[0]"},
		{"Listener", "port: 1, protocol: TCP, securityModel: XFP, l7Depth: 1, hostBinding: {namespace: {from: ALL}}", "l7Depth"},
		{"Mapping", mapping + "auth_context_extensions: {a: b}", "auth_context_extensions"},
		{"Mapping", "prefix: /, service: s, enable_ipv4: false", "enable_ipv4"},
		{"Module", "config: {enable_ipv4: false}", "config.enable_ipv4"},
		{"Module", "config: {default_labels: {d: {defaults: [{remote_address: null}]}}}", "config.default_labels.d"},
		{"TLSContext", "private_key_file: /k", "private_key_file"},
		{"Mapping", "prefix: /.well-known/acme-challenge/, service: s", "prefix"},
		{"TCPMapping", "port: 1, service: 192.0.2.1, enable_ipv6: true", "enable_ipv6"},
		{"AuthService", "auth_service: s, protocol_version: v3", "protocol_version"},
		{"Module", "config: {cors: {methods: GET}}", "config.cors.methods"},
		{"Module", "config: {retry_policy: {retry_on: retriable-status-codes}}", "config.retry_policy.retry_on"},
		{"Module", "config: {readiness_probe: {prefix: /ready}}", "config.readiness_probe.prefix"},
		{"TracingService", "service: s, driver: zipkin, config: {propagation_modes: [B3]}", "config.propagation_modes"},
		{"AuthService", "auth_service: s, proto: grpc, protocol_version: v3, add_linkerd_headers: true", "add_linkerd_headers"},
		{"Module", "config: {set_current_client_cert_details: {uri: true}}", "config.set_current_client_cert_details"},
	} {
		f := newFixture(t, fmt.Sprintf(`{kind: %s, metadata: {name: ambassador}, spec: {%s}}`, c.kind, c.spec)).translate(t, c.kind+"/ambassador")
		if d := f.Diagnostics; len(d) != 1 || d[0].Severity != snapshot.Warning || d[0].Path != "spec."+c.field {
			t.Errorf("%s: got %q", c.spec, formatDiagnostics(f))
		}
	}
}

func TestNegativeSerialNumber(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	block, _ := pem.Decode([]byte(cert))
	// Go cannot create such a certificate. The serial number follows the version field.
	version := []byte{0xa0, 3, 2, 1, 2}
	block.Bytes[bytes.Index(block.Bytes, version)+len(version)+2] |= 0x80
	if leaf, err := x509.ParseCertificate(block.Bytes); err != nil || leaf.SerialNumber.Sign() >= 0 {
		t.Fatalf("no certificate with a negative serial number: %v", err)
	}
	if pair := new(tlssecret.Cache).Check(pem.EncodeToMemory(block), []byte(key)); pair.Code != nil {
		t.Error(pair.Text)
	}
}
