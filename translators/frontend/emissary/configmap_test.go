package emissary

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func defaultsDoc(namespace, text string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: %s}, data: {defaults.yaml: %q}}", namespace, text)
}

// ambientWarnings returns the global diagnostics that are warnings or errors.
func ambientWarnings(w *fixture) *ir.Fragments {
	f := w.Ambient(w.view())
	f.Diagnostics = slices.DeleteFunc(f.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Info })
	return f
}

func TestDefaultsMessages(t *testing.T) {
	t.Parallel()
	yields := func(key string) string { return "has no effect: " + key + " of Module/gw/ambassador takes precedence" }
	for _, c := range []struct {
		name, defaults, module string
		attribution            bool
		want                   string
	}{
		{name: "empty section", defaults: "tracing: {}"},
		{name: "unknown field", defaults: "servername: edge", want: `unknown field "servername"`},
		{name: "server name in both", defaults: "serverName: a", module: "server_name: b", want: yields("server_name")},
		{name: "both IP families", defaults: "backends: {ipFamilies: [IPv4, IPv6]}"},
		{name: "unknown IP family", defaults: "backends: {ipFamilies: [v6]}", want: `["v6"] has an unknown IP family`},
		{name: "negative percentage", defaults: "tracing: {url: otel, percent: -1}", want: "-1 is not a valid percentage"},
		{name: "percentage above 100", defaults: "tracing: {url: otel, percent: 101}", want: "101 is not a valid percentage"},
		{name: "timeout below 1 ms", defaults: "rateLimitServer: {url: limits, timeout: 10us}", want: `"10us" is not a duration of 1ms or more`},
		{name: "number as URL", defaults: "tracing: {url: 1}", want: "1 is not a string"},
		{name: "no URL", defaults: "tracing: {percent: 1}", want: "a URL is required"},
		{name: "URL with a path", defaults: "tracing: {url: otel/v1/traces}", want: "the URL of a gRPC server has no path"},
		{name: "https URL", defaults: "tracing: {url: 'https://otel'}"},
		{name: "CA without https", defaults: "tracing: {url: otel, caSecretRef: {name: ca}}", want: "a CA needs an https URL"},
		{name: "CA without a name", defaults: "tracing: {url: 'https://otel', caSecretRef: {}}", want: "the name is missing"},
		{name: "fields of a text log", defaults: "accessLog: {format: Text, fields: {a: b}}", want: "the format Text has no fields"},
		{name: "fields with a text log of the Module resource", defaults: "accessLog: {fields: {a: b}}", module: "envoy_log_type: TEXT", want: yields("envoy_log_type")},
		{name: "JSON with attribution", defaults: "accessLog: {format: JSON}", attribution: true},
		{name: "text with attribution", defaults: "accessLog: {format: Text, fields: {a: b}}", attribution: true, want: "has no effect: traffic attribution writes JSON"},
		{name: "attribution fields in both", defaults: "accessLog: {fields: {a: b}}", module: "attribution_log_fields: {c: d}", attribution: true,
			want: yields("attribution_log_fields")},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, documents(defaultsDoc("gw", c.defaults), moduleDoc("gw", "ambassador", c.module)), func(o *Options) { o.Attribution = c.attribution })
			wantValue(t, "messages", formatMessages(ambientWarnings(w)), c.want)
		})
	}
}

func TestDefaultsSetTheHTTPSettings(t *testing.T) {
	t.Parallel()
	h := *chainOf(t, defaultsDoc("gw", "{serverName: edge, envoyHeaders: false, keepRequestId: true, http10: true}")).Settings
	h.AccessLogs, h.Sources = nil, nil
	expected := ir.HTTPSettings{UseRemoteAddress: true, ServerName: "edge", SuppressEnvoyHeaders: true, PreserveExternalRequestID: true, AcceptHTTP10: true}
	equal(t, "settings", h, compact(t, expected))
}

func TestDefaultsSetTheAccessLog(t *testing.T) {
	t.Parallel()
	type summary struct {
		level, plan, traceID, origins string
		fields                        int
		typed                         bool
	}
	const plan = "fields: {plan: gold}"
	standard := len(accessLogFields)
	for _, c := range []struct {
		name, accessLog, module string
		want                    summary
	}{
		{"unquoted Off", "level: false", "", summary{level: "Off"}},
		{"JSON", "format: JSON", "", summary{traceID: "%TRACE_ID%", fields: standard + 3}},
		{"fields", plan, "", summary{plan: "gold", traceID: "%TRACE_ID%", fields: standard + 4, origins: "chancery-defaults"}},
		{"fields and a path", plan, "envoy_log_path: /log", summary{plan: "gold", traceID: "%TRACE_ID%", fields: standard + 4, origins: "chancery-defaults ambassador"}},
		{"typed JSON of the Module resource", "", "envoy_log_type: typed_json", summary{fields: standard, typed: true}},
		{"empty format of the Module resource", "", "envoy_log_type: json, envoy_log_format: {}", summary{fields: standard}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			log := chainOf(t, defaultsDoc("gw", "accessLog: {"+c.accessLog+"}"), moduleDoc("gw", "ambassador", c.module)).Settings.AccessLogs[0]
			var origins []string
			for _, origin := range log.Origins {
				origins = append(origins, origin.Name)
			}
			got := summary{log.Level, log.JSON["plan"], log.JSON["trace_id"], strings.Join(origins, " "), len(log.JSON), log.TypedJSON}
			wantValue(t, "access log", got, c.want)
		})
	}
}

func TestDefaultsConfigureOnlyValidServers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, defaults string
		clusters       int
	}{
		{"valid tracing", "tracing: {url: otel}", 1},
		{"misspelled percentage", "tracing: {url: otel, percnt: 1}", 0},
		{"invalid percentage", "tracing: {url: otel, percent: 101}", 0},
		{"valid rate limit server", "rateLimitServer: {url: limits}", 1},
		{"misspelled domain", "rateLimitServer: {url: limits, domian: shop}", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, defaultsDoc("gw", c.defaults))
			isProbe := func(c *ir.Cluster) bool { return c.Host == "127.0.0.1" }
			wantValue(t, "clusters", len(slices.DeleteFunc(w.Ambient(w.view()).Clusters, isProbe)), c.clusters)
		})
	}
}

func TestDefaultsSampleAFractionOfNewTraces(t *testing.T) {
	t.Parallel()
	tracing := chainOf(t, defaultsDoc("gw", "tracing: {url: otel, percent: 0.5}")).Tracing
	equal(t, "percentage", tracing.NewTraces, "0.5")
	wantValue(t, "spans have route names", tracing.RouteNames, true)
}

func TestHTTPSServerOfTheDefaultsIsVerifiedWithTheSystemsCAs(t *testing.T) {
	t.Parallel()
	w := newFixture(t, documents(defaultsDoc("gw", "tracing: {url: 'https://otel.app'}"), resource("Service", "otel", "ports: [{port: 443}]")))
	clusters := w.Ambient(w.view()).Clusters
	equal(t, "TLS", clusters[len(clusters)-1].TLS, `{"sni":"otel.app","validation":"gateway/system/ca","verifySan":["otel.app"]}`)
}

func TestDefaultsWithoutEffect(t *testing.T) {
	t.Parallel()
	const tracing = "tracing: {url: otel}"
	for name, c := range map[string]struct{ docs, want string }{
		"TracingService of the platform": {documents(defaultsDoc("gw", tracing), resource("TracingService", "gw/t", "driver: zipkin, service: zipkin")),
			"warning CH-DEFAULTS-002 data.defaults.yaml.tracing"},
		"TracingService of a team": {documents(defaultsDoc("gw", tracing), resource("TracingService", "t", "driver: zipkin, service: zipkin")), ""},
		"another namespace":        {defaultsDoc("app", tracing), "warning CH-DEFAULTS-002 metadata.namespace"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want(t, ambientWarnings(newFixture(t, c.docs)), c.want)
		})
	}
}

func TestDefaultsSetTheBackends(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ module, want string }{
		"alone":                    {"", `["v6",[{"priority":"default","maxRequests":7}]]`},
		"with the Module resource": {"enable_ipv6: false, circuit_breakers: [{max_requests: 9}]", `["v4",[{"priority":"default","maxRequests":9}]]`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := cluster(t, translateMapping(t, "prefix: /, service: web",
				defaultsDoc("gw", "backends: {ipFamilies: [IPv6], maxRequests: 7}"), moduleDoc("gw", "ambassador", c.module)))
			equal(t, "DNS family and limits", []any{got.DNSFamily, got.CircuitBreakers}, c.want)
		})
	}
}
