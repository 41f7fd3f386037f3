package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func backendTLSPolicy(name, target, san string) string {
	return "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: " + name + ", namespace: default}, " +
		"spec: {targetRefs: [{group: '', kind: Service, " + target + "}], " +
		"validation: {hostname: two.test, wellKnownCACertificates: System, subjectAltNames: [{type: Hostname, hostname: " + san + "}]}}}\n"
}

func TestAChangeNamesOnlyItsCause(t *testing.T) {
	t.Parallel()
	configMap := func(name, key, text string) string {
		return "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + ", namespace: default}, data: {" + key + ": '" + text + "'}}\n"
	}
	limit := func(kind, name, entry string) string {
		return samplePolicy(kind, name, "globalRateLimit: {descriptors: [{entries: [{"+entry+"}]}]}")
	}
	limited := sampleRoute("") + configMap("chancery-defaults", "defaults.yaml", `rateLimitServer: {url: "http://limits.test"}`)
	backendTLS := func(port, san string) string { return backendTLSPolicy(port, "name: two, sectionName: "+port, san) }
	twoPorts := sampleRoute("backendRefs: [{name: two, port: 2}]") + backendTLS("a", "a.test") +
		objecttest.Manifest("Service", "default/two", "ports: [{name: a, port: 1}, {name: b, port: 2}]")
	mapping := objecttest.Manifest("Mapping", "default/m", "hostname: a.test, prefix: /m/, service: web")
	module := func(config string) string {
		return objecttest.Manifest("Module", "default/ambassador", "config: {"+config+"}")
	}
	certificate, key := testenv.Certificate{Names: []string{"b.test"}}.Issue()
	tlsContext := func(spec string) string {
		return objecttest.Manifest("Listener", "default/tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
			objecttest.Manifest("Host", "default/b", "hostname: b.test, tlsSecret: {name: b}, tlsContext: {name: b}") +
			objecttest.Manifest("TLSContext", "default/b", "hosts: [b.test], secret: b, "+spec) +
			"---\n{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: b, namespace: default}, stringData: {tls.crt: " +
			printable(string(certificate)) + ", tls.key: " + printable(string(key)) + "}}\n"
	}
	clientSettings := func(text string) string {
		return configMap("client", "client.yaml", text) + objecttest.Manifest("Gateway", "default/other", "gatewayClassName: c, "+
			"infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: client}}, listeners: [{name: http, port: 8082, protocol: HTTP}]")
	}
	secondMatch := func(method string) string {
		return sampleRoute("matches: [{path: {value: /a}, method: GET}, {path: {value: /a}, method: " + method + "}]")
	}
	localLimit := func(kind, name, unit string) string {
		return samplePolicy(kind, name, "localRateLimit: {requests: 100, unit: "+unit+"}")
	}
	perSecond := sampleRoute("") + localLimit("Gateway", "g", "Second")
	toOther := sampleRoute("backendRefs: [{name: other, port: 80}]")
	const ofModule = ", from Module/default/ambassador spec.config."
	for name, c := range map[string]struct{ old, now, want string }{
		"a team's rate limit below the platform's": {limited + limit("Gateway", "g", "clientAddress: true"),
			limited + limit("Gateway", "g", "clientAddress: true") + limit("HTTPRoute", "r", "clientAddress: true"),
			"globalRateLimit.descriptors.entries.clientAddress: (unset) -> true, " +
				"from RoutePolicy/default/on-r spec.globalRateLimit.descriptors[0].entries[0].clientAddress"},
		"the platform's rate limit above a team's": {limited + limit("HTTPRoute", "r", "value: team"),
			limited + limit("HTTPRoute", "r", "value: team") + limit("Gateway", "g", "value: all"),
			"globalRateLimit.descriptors.entries.value: (unset) -> all, from RoutePolicy/default/on-g spec.globalRateLimit.descriptors[0].entries[0].value"},
		"the second BackendTLSPolicy of a Service": {twoPorts + backendTLS("b", "a.test"), twoPorts + backendTLS("b", "b.test"),
			"backend.tls.subjectAltNames: removes a.test; adds b.test, from BackendTLSPolicy/default/b spec.validation"},
		"connection lifetime": {mapping, mapping + module("cluster_max_connection_lifetime_ms: 60000"),
			"backend.maxConnectionLifetime: (unset) -> 1m" + ofModule + "cluster_max_connection_lifetime_ms"},
		"IP families": {mapping, mapping + module("enable_ipv6: true"), "backend.ipFamilies: IPv4 -> IPv6, IPv4" + ofModule + "enable_ipv6"},
		"a listener's buffer": {module("buffer_limit_bytes: 4096"), module("buffer_limit_bytes: 8192"),
			"bufferLimit: 4096 -> 8192" + ofModule + "buffer_limit_bytes"},
		"a TLSContext": {tlsContext("min_tls_version: v1.2"), tlsContext("min_tls_version: v1.3"),
			"tls.minVersion: 1.2 -> 1.3, from TLSContext/default/b spec.min_tls_version"},
		"the client settings of a port": {clientSettings("idleTimeout: 9s"), clientSettings("{idleTimeout: 9s, ports: {8082: {idleTimeout: 5s}}}"),
			"idleTimeout: 9s -> 5s, from ConfigMap/default/client data.client.yaml.ports.8082.idleTimeout"},
		"the second match of a path": {secondMatch("PUT"), secondMatch("POST"),
			"matches.method: PUT -> POST, from HTTPRoute/default/r spec.rules[0].matches[1].method"},
		"a literal percent sign": {sampleRoute(""), sampleRoute("filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: a, value: 5%}]}}]"),
			"responseHeaders.set.a: (unset) -> 5%, from HTTPRoute/default/r spec.rules[0].filters[0].responseHeaderModifier"},
		"a second limit with the same number": {perSecond, perSecond + localLimit("HTTPRoute", "r", "Minute"),
			"localRateLimit.requests: (unset) -> 100, from RoutePolicy/default/on-r spec.localRateLimit.requests"},
		"a deleted Service": {toOther + objecttest.Manifest("Service", "default/other", "ports: [{port: 80}]"), toOther, "response.status: (unset) -> 500"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := planOf(t, c.old, c.now); !slices.Contains(got, c.want) {
				t.Errorf("got:\n%s\nwant the line:\n%s", strings.Join(got, "\n"), c.want)
			}
		})
	}
}

func TestTLSForOneBackendChangesNothingOfAnother(t *testing.T) {
	t.Parallel()
	route := sampleRoute("backendRefs: [{name: web, port: 80}, {name: canary, port: 80}]") + backendTLSPolicy("web", "name: web", "a.test")
	got := strings.Join(planOf(t, route, route+backendTLSPolicy("canary", "name: canary", "b.test")), "\n")
	if !strings.Contains(got, "backend.tls.caCertificates of canary:80: (unset) -> System") || strings.Contains(got, "web") {
		t.Errorf("want only the canary's settings, got:\n%s", got)
	}
}

func TestCustomFiltersArePairedByName(t *testing.T) {
	t.Parallel()
	describe := func(names ...string) []Setting {
		r := &ir.Route{}
		for _, name := range names {
			r.Features = append(r.Features, &ir.Feature{Custom: &ir.CustomFilter{Name: name, Guard: true}})
		}
		return New(&translators.Result{}).Route(r)
	}
	var got []string
	for _, d := range differences(describe("user-agents"), describe("csrf", "user-agents")) {
		if d.old != nil {
			t.Errorf("the existing filter's %s changes", d.field())
		}
		got = append(got, d.field()+": "+d.setting().Value)
	}
	testenv.EqualLines(t, got, "customFilter.name: csrf", "customFilter.guard: true")
}

func TestOnlyANarrowerRangeOfTLSVersionsCanReject(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		field, old, now string
		want            bool
	}{
		{"tls.minVersion", "", "1.2", false}, {"tls.minVersion", "", "1.3", true}, {"tls.minVersion", "1.3", "1.2", false},
		{"tls.minVersion", "1.0", "", true}, {"tls.maxVersion", "", "1.3", false}, {"tls.maxVersion", "", "1.2", true},
	} {
		describe := func(value string) []Setting {
			if value == "" {
				return nil
			}
			return []Setting{{Field: c.field, Value: value, Effect: Guard}}
		}
		if got := differences(describe(c.old), describe(c.now))[0].mayReject; got != c.want {
			t.Errorf("%s from %q to %q: mayReject is %v", c.field, c.old, c.now, got)
		}
	}
}
