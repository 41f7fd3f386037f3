package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
)

var samplePlatform = objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
	objecttest.Manifest("Gateway", "default/g", "gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP}, {name: tcp, port: 9000, protocol: TCP}]") +
	objecttest.Manifest("Listener", "default/l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
	objecttest.Manifest("Host", "default/h", "hostname: a.test, requestPolicy: {insecure: {action: Route}}") +
	objecttest.Manifest("IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
	objecttest.Manifest("Service", "default/web", "ports: [{port: 80}]") + objecttest.Manifest("Service", "default/canary", "ports: [{port: 80}]") +
	"---\n{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: default}, stringData: {api-keys: 'ann:" + marker + "-long-enough'}}\n"

func compileSample(t *testing.T, manifests string) *translators.Result {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := files.Load([]string{"-"}, strings.NewReader(manifests+samplePlatform))
	if err != nil {
		t.Fatal(err)
	}
	config := evaluate.Config{Settings: s, Policies: func() *policies.Supply { return &policies.Supply{} }, Point: "cli"}
	r, err := evaluate.NewOffline(t.Context(), config, "").Evaluate(t.Context(), objects, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			t.Fatalf("%s: %s", d.Object, d.Message)
		}
	}
	return r
}

func sampleRoute(rule string) string {
	if !strings.Contains(rule, "backendRefs") {
		rule = "backendRefs: [{name: web, port: 80}], " + rule
	}
	return objecttest.Manifest("HTTPRoute", "default/r", "parentRefs: [{name: g}], hostnames: [a.test], rules: [{"+rule+"}]")
}

func samplePolicy(kind, name, spec string) string {
	return objecttest.Manifest("RoutePolicy", "default/on-"+name,
		fmt.Sprintf("targetRefs: [{group: gateway.networking.k8s.io, kind: %s, name: %s}], %s", kind, name, spec))
}

// rowsOf returns the lines of the object named r, without positions.
func rowsOf(d *Describer) (rows []string) {
	sections := d.All()
	i := slices.IndexFunc(sections, func(s Section) bool { return s.Object.Name == "r" })
	if i < 0 {
		return nil
	}
	for _, s := range d.Object(sections[i].Object) {
		rows = append(rows, s.Title())
		for _, line := range s.Settings {
			line.Source.Position = ""
			rows = append(rows, line.Field+" | "+line.Shown()+" | "+line.Source.Within(s.Object))
		}
	}
	return rows
}

func TestSettingsHaveTheUsersNamesValuesAndSources(t *testing.T) {
	t.Parallel()
	own := func(spec string) string { return sampleRoute("") + samplePolicy("HTTPRoute", "r", spec) }
	rule := func(fields, rego string) string {
		return objecttest.Manifest("Policy", "default/p", fmt.Sprintf("%srego: %q", fields, rego))
	}
	const policy = "RoutePolicy/default/on-r spec."
	for name, c := range map[string]struct {
		manifests string
		want      []string
	}{
		"defaults": {sampleRoute(""), []string{
			"a.test, prefix /, on Gateway/default/g port 8081", "backendRefs | web:80 | spec.rules[0].backendRefs",
			"timeouts.request | 0s (no limit) | default", "retry.attempts | 2 | default", "circuitBreaker.maxRequests | 8192 | default",
			"listener Gateway/default/g port 8081", "serverName | envoy | default"}},
		"rule": {sampleRoute("timeouts: {request: 120s}, backendRefs: [{name: web, port: 80, weight: 3}, {name: canary, port: 80}], " +
			"filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {remove: [X-A]}}, {type: URLRewrite, urlRewrite: {hostname: b.test}}]"), []string{
			"timeouts.request | 2m | spec.rules[0].timeouts.request", "backendRefs.weight | canary:80 25%, web:80 75% | spec.rules[0].backendRefs[0].weight",
			"urlRewrite.hostname | b.test | spec.rules[0].filters[1].urlRewrite.hostname",
			"responseHeaders.remove | x-a | spec.rules[0].filters[0].responseHeaderModifier.remove"}},
		"guards": {own("ipAllow: [192.0.2.1, 10.0.0.0/8], apiKey: {secretRef: {name: keys}}, localRateLimit: {requests: 5, unit: Minute}, " +
			"externalAuth: {exactUrl: true, http: {url: 'http://auth.test/check?t=" + marker + "'}}"), []string{
			"ipAllow | 10.0.0.0/8, 192.0.2.1/32 | " + policy + "ipAllow", "apiKey.secretRef.content | (hidden) | Secret/default/keys",
			"localRateLimit.unit | Minute | " + policy + "localRateLimit.unit",
			"externalAuth.http.url | http://auth.test/check?(hidden) | " + policy + "externalAuth.http.url"}},
		"headers": {own("requestHeaders: {set: {X-Token: " + marker + "}}, responseHeaders: {set: {x-a: b, X-Api-Key: " + marker + "}, " +
			"add: {Set-Cookie: " + marker + ", Authorization: " + marker + "}}"), []string{
			"responseHeaders.set.x-api-key | (hidden) | " + policy + "responseHeaders.set",
			"requestHeaders.set.x-token | (hidden) | " + policy + "requestHeaders.set",
			"responseHeaders.set.x-a | b | " + policy + "responseHeaders.set.x-a"}},
		"matches": {sampleRoute("matches: [{method: GET, headers: [{name: x-a, value: " + marker + "}], queryParams: [{name: q, value: " + marker + "}]}]"), []string{
			`a.test, GET prefix /, header x-a = "(hidden)", query q = "(hidden)", on Gateway/default/g port 8081`}},
		"two policies": {own("circuitBreaker: {maxRetries: 7}, cors: {allowOrigins: ['https://*.b.test']}") +
			samplePolicy("Gateway", "g", "circuitBreaker: {maxRequests: 99}"), []string{
			"circuitBreaker.maxRetries | 7 | " + policy + "circuitBreaker.maxRetries", "cors.allowOrigins | https://*.b.test | " + policy + "cors.allowOrigins",
			"circuitBreaker.maxRequests | 99 | RoutePolicy/default/on-g spec.circuitBreaker.maxRequests"}},
		"ceiling": {sampleRoute("timeouts: {request: 5m}") + samplePolicy("Gateway", "g", "timeouts: {request: 10s}") +
			rule("", "package chancery.merge.p\nresolve := {\"fields\": {\"spec.timeout_ms\": \"parent-ceiling\"}} if input.kind == \"Defaults\""), []string{
			"timeouts.request | 10s (asked for 5m) | RoutePolicy/default/on-g spec.timeouts.request, by policy p"}},
		"mutation": {sampleRoute("timeouts: {request: 5m}") + rule("match: {kinds: [HTTPRoute]}, writes: [spec.rules], ",
			"package chancery.admission.p\nmutate contains {\"op\": \"set\", \"path\": \"/spec/rules/0/timeouts/request\", \"value\": \"9s\"}"), []string{
			"timeouts.request | 9s | spec.rules[0].timeouts.request, by policy p", "backendRefs | web:80 | spec.rules[0].backendRefs"}},
		"chancery-defaults": {sampleRoute("") + "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, " +
			"data: {defaults.yaml: '{serverName: edge, backends: {maxRequests: 77}}'}}\n", []string{
			"circuitBreaker.maxRequests | 77 | ConfigMap/default/chancery-defaults data.defaults.yaml.backends.maxRequests",
			"serverName | edge | ConfigMap/default/chancery-defaults data.defaults.yaml.serverName"}},
		"Mapping": {objecttest.Manifest("Mapping", "default/r", "hostname: a.test, prefix: /a/, service: web.default, timeout_ms: 1500, stats_name: shop") +
			objecttest.Manifest("Module", "default/ambassador", "config: {server_name: edge, cluster_idle_timeout_ms: 9000}"), []string{
			"backendRefs | web:80 | spec.service", "timeouts.request | 1500ms | spec.timeout_ms", "backend.statsName | shop | spec.stats_name",
			"backend.idleTimeout | 9s | Module/default/ambassador spec.config.cluster_idle_timeout_ms",
			"serverName | edge | Module/default/ambassador spec.config.server_name"}},
		"Ingress": {objecttest.Manifest("Ingress", "default/r",
			"ingressClassName: c, rules: [{host: a.test, http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]"), []string{
			"backendRefs | web:80 | spec.rules", "timeouts.request | 30s until the response headers | default"}},
		"TCPRoute": {objecttest.Manifest("TCPRoute", "default/r", "parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}]") +
			samplePolicy("TCPRoute", "r", "ipDeny: [10.0.0.0/8]"), []string{
			"on Gateway/default/g port 9000", "backendRefs | web:80 | spec.rules[0].backendRefs", "ipDeny | 10.0.0.0/8 | " + policy + "ipDeny"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rows := rowsOf(New(compileSample(t, c.manifests)))
			all := strings.Join(rows, "\n")
			for _, want := range c.want {
				if !slices.Contains(rows, want) {
					t.Errorf("no line %q in:\n%s", want, all)
				}
			}
			if strings.Contains(all, marker) || strings.Contains(all, OtherField) {
				t.Errorf("a credential, or a field without a name, is in:\n%s", all)
			}
		})
	}
}

func TestShowValuesShowsTheInputButNoSecret(t *testing.T) {
	t.Parallel()
	d := New(compileSample(t, sampleRoute("matches: [{headers: [{name: x-a, value: tested}]}]")+
		samplePolicy("HTTPRoute", "r", "apiKey: {secretRef: {name: keys}}, requestHeaders: {set: {x-b: sent}}")))
	d.ShowValues = true
	text := TextWithin(snapshot.Ref{}, d.All())
	if !strings.Contains(text, "tested") || !strings.Contains(text, "sent") || strings.Contains(text, marker) {
		t.Errorf("want the two headers' values, and no key:\n%s", text)
	}
}

func TestSourceHasTheLineOfItsField(t *testing.T) {
	t.Parallel()
	d := New(compileSample(t, `apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: r, namespace: default}
spec:
  hostname: a.test
  prefix: /a/
  service: web
  timeout_ms: 5000
`))
	lines := d.Object(snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: "default", Name: "r"})[0].Settings
	i := slices.IndexFunc(lines, func(l Line) bool { return l.Field == "timeouts.request" })
	if got := lines[i].Source.Position; !strings.HasSuffix(got, ":8") {
		t.Errorf("got the position %q, want line 8", got)
	}
}
