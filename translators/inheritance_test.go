package translators_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// policySample holds two different values of a guard or traffic setting.
type policySample struct {
	a, b string
	// mapping and rule are the fields with which a Mapping and an HTTPRoute's rule override the setting, if they can.
	mapping, rule string
	// ignoredBy is a kind of route on which the setting has no effect.
	ignoredBy string
}

// policySamples has an entry for each field of RoutePolicySpec, or for each of its inner fields if policies merge it by field.
var policySamples = map[string]policySample{
	"ipAllow":         {a: "[10.0.0.0/8]", b: "[10.1.0.0/16]"},
	"ipDeny":          {a: "[10.0.0.0/8]", b: "[192.0.2.7]"},
	"restrictedPaths": {a: "{prefixes: [/a]}", b: "{prefixes: [/a], ipAllow: [192.0.2.7]}"},
	"jwt":             {a: "{providers: [{audiences: [a], remoteJwks: {url: 'http://a/keys'}}]}", b: "{providers: [{audiences: [a], remoteJwks: {url: 'http://b/keys'}}]}"},
	"oidc":            {a: "{clientId: a, " + oidcFields + "}", b: "{clientId: b, " + oidcFields + "}"},
	"apiKey":          {a: "{secretRef: {name: s}}", b: "{secretRef: {name: s}, from: [{query: key}]}"},
	"basicAuth":       {a: "{secretRef: {name: s}, realm: a}", b: "{secretRef: {name: s}, realm: b}"},
	"externalAuth":    {a: "{http: {url: 'http://a'}}", b: "{grpc: {url: 'http://b'}}"},
	"authorization":   {a: "{allow: [{addresses: [10.0.0.0/8]}]}", b: "{deny: [{addresses: [10.1.0.0/16]}]}"},
	"localRateLimit":  {a: "{requests: 1, unit: Second}", b: "{requests: 2, unit: Hour}"},
	"globalRateLimit": {a: "{descriptors: [{entries: [{key: k, value: a}]}]}", b: "{descriptors: [{entries: [{key: k, value: b}]}]}"},

	"rewrite":    {a: "{pattern: a, substitution: x}", b: "{pattern: b, substitution: x}", mapping: "rewrite: /", rule: "filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /own}}}]"},
	"errorPages": {a: "[{codes: [503], body: a}]", b: "[{codes: [503], body: a, from: Any}]", mapping: "bypass_error_response_overrides: true"},
	"upgrades":   {a: "[spdy/3.1]", b: "[derp]", mapping: "allow_upgrade: [own]"},

	"timeouts.request":   {a: "7s", b: "0s", mapping: "timeout_ms: 9000", rule: "timeouts: {request: 9s}"},
	"timeouts.idle":      {a: "7s", b: "8s", mapping: "idle_timeout_ms: 9000"},
	"retry":              {a: "{attempts: 7, codes: [503]}", b: "{attempts: 8}", mapping: "retry_policy: {retry_on: 5xx}", rule: "retry: {attempts: 9}"},
	"loadBalancer":       {a: "{type: Maglev, header: x-user}", b: "{type: LeastRequest}", mapping: "resolver: endpoint, load_balancer: {policy: round_robin}"},
	"sessionPersistence": {a: "{cookie: a}", b: "{header: b}", rule: "sessionPersistence: {sessionName: own}"},
	"healthCheck":        {a: "{http: {path: /a}, interval: 7s}", b: "{http: {path: /b}}", mapping: "resolver: endpoint, health_checks: [{health_check: {http: {path: /own}}}]"},
	"outlierDetection":   {a: "{consecutive5xx: 7}", b: "{interval: 8s}", mapping: "outlier_detection: own"},
	"cors":               {a: "{allowOrigins: ['https://a.test']}", b: "{allowOrigins: ['https://*.b.test']}", mapping: "cors: {origins: ['https://own.test']}", rule: "filters: [{type: CORS, cors: {allowOrigins: ['https://own.test']}}]"},
	"compression":        {a: "{algorithms: [Gzip]}", b: "{disabled: true}"},
	"bodyLimit":          {a: "{maxBytes: 7}", b: "{maxBytes: 8}"},

	"circuitBreaker.maxConnections":     breakerSample("max_connections"),
	"circuitBreaker.maxPendingRequests": breakerSample("max_pending_requests"),
	"circuitBreaker.maxRequests":        breakerSample("max_requests"),
	"circuitBreaker.maxRetries":         breakerSample("max_retries"),

	"backend.connectTimeout": {a: "7s", b: "8s", mapping: "connect_timeout_ms: 9000"},
	"backend.idleTimeout":    {a: "7s", b: "0s", mapping: "cluster_idle_timeout_ms: 9000"},
	"backend.tcpKeepalive":   {a: "{}", b: "{idleTime: 1m, interval: 5s, probes: 3}", mapping: "keepalive: {probes: 9}"},
	"backend.slowStart":      {a: "7s", b: "8s"},
	"backend.proxyProtocol":  {a: "V1", b: "V2"},
	"backend.httpVersion":    {a: "Client", b: "HTTP2", ignoredBy: "GRPCRoute"},
	"backend.tls":            {a: "{insecureSkipVerify: true}", b: "{serverName: b.test}"},
	"backend.standby":        {a: "{name: a, port: 80}", b: "{name: b, port: 80}"},
}

const oidcFields = "authorizationUrl: 'https://id.test/a', token: {url: 'http://id/t'}, clientSecretRef: {name: s}"

func breakerSample(name string) policySample {
	return policySample{a: "7", b: "8", mapping: "circuit_breakers: [{" + name + ": 9}]"}
}

// policyFields returns the paths of all guards and traffic settings in the API type.
func policyFields(t *testing.T) (paths []string) {
	jsonName := func(f reflect.StructField) string { return strings.Split(f.Tag.Get("json"), ",")[0] }
	for f := range reflect.TypeFor[v1alpha1.RoutePolicySpec]().Fields() {
		name := jsonName(f)
		if strings.HasPrefix(name, "target") || name == "optionalGuards" || strings.HasPrefix(name, "skip") {
			continue
		}
		if slices.Contains([]string{"response", "requestHeaders", "responseHeaders", "grpcWeb"}, name) {
			continue // TestMessageSettingsAreInherited covers their rules.
		}
		if name == "redirect" || name == "accessLog" {
			continue // They need a redirect and a setting of the installation, which their golden cases have.
		}
		if _, whole := policySamples[name]; whole || f.Type.Kind() != reflect.Pointer || f.Type.Elem().Kind() != reflect.Struct {
			paths = append(paths, name)
			continue
		}
		for inner := range f.Type.Elem().Fields() {
			paths = append(paths, name+"."+jsonName(inner))
		}
	}
	// One of its two values is always the route's default. TestRoutingIsInherited covers it.
	paths = slices.DeleteFunc(paths, func(path string) bool { return path == "backend.routing" })
	for _, path := range paths {
		if policySamples[path].a == "" {
			t.Fatalf("spec.%s has no entry in policySamples", path)
		}
	}
	return paths
}

const inheritanceObjects = `
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}
{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {client-secret: x, api-keys: "a:b", htpasswd: "a:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}
{apiVersion: getambassador.io/v3alpha1, kind: RateLimitService, metadata: {name: r}, spec: {service: "limits:81", protocol_version: v3}}
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: x}, spec: {hostname: a.test, requestPolicy: {insecure: {action: Route}}}}
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: x}, spec: {gatewayClassName: c, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: s, port: 81, protocol: HTTP}]}}
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: x}, spec: {parentRef: {name: x}, listeners: [{name: s, port: 82, protocol: HTTP}]}}
`

// routeAPI is one route, and the targets that cover it from the widest to the narrowest. "/s" selects a section.
type routeAPI struct {
	kind, object string
	targets      []string
}

func gatewayRoute(kind, parent string, parents ...string) routeAPI {
	return routeAPI{kind, "{apiVersion: gateway.networking.k8s.io/v1, kind: " + kind + ", metadata: {name: x}, spec: {parentRefs: [{kind: " + parent +
		", name: x}], rules: [{name: s, backendRefs: [{name: web, port: 80}], OWN}]}}", append(parents, parent, parent+"/s", kind, kind+"/s")}
}

var routeAPIs = []routeAPI{
	{"Mapping", "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: x}, spec: {hostname: a.test, prefix: /, service: web, OWN}}", []string{"Host", "Mapping"}},
	{"Ingress", "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: x, annotations: {kubernetes.io/ingress.class: ambassador}}, spec: {rules: [{host: a.test, " +
		"http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}", []string{"Host", "Ingress"}},
	gatewayRoute("HTTPRoute", "Gateway"),
	gatewayRoute("GRPCRoute", "Gateway"),
	gatewayRoute("HTTPRoute", "ListenerSet", "Gateway"),
}

// policyWith returns a RoutePolicy. Of two policies, the first by name counts as older.
func policyWith(name, target, path, value string) string {
	kind, section, _ := strings.Cut(target, "/")
	group := map[string]string{"Host": "getambassador.io", "Mapping": "getambassador.io", "Ingress": "networking.k8s.io"}[kind]
	if group == "" {
		group = "gateway.networking.k8s.io"
	}
	if outer, inner, ok := strings.Cut(path, "."); ok {
		path, value = outer, "{"+inner+": "+value+"}"
	}
	return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s}, spec: {targetRefs: [{group: %s, kind: %s, name: x, sectionName: %q}], %s: %s}}",
		name, group, kind, section, path, value)
}

func (api routeAPI) compile(t *testing.T, own string, policies ...string) *translators.Result {
	t.Helper()
	lines := slices.Concat(strings.Split(strings.TrimSpace(inheritanceObjects), "\n"), policies, []string{strings.Replace(api.object, "OWN", own, 1)})
	r := newCompiler().Compile(load(t, "input.yaml", strings.ReplaceAll(strings.Join(lines, "\n---\n"), "metadata: {name", "metadata: {namespace: app, name")))
	if r.Errors() > 0 {
		t.Fatalf("%v: %v", policies, r.Diagnostics)
	}
	return r
}

var originsField = regexp.MustCompile(`,"origins":\[[^]]*\]`)

// effect describes the compiled route and its cluster, without the names that depend on which policy has a setting.
func (api routeAPI) effect(t *testing.T, own string, policies ...string) string {
	t.Helper()
	p := api.compile(t, own, policies...).Program
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				if r.Forward == nil || len(r.Origins) == 0 || r.Origins[0].Kind != api.kind {
					continue
				}
				forward := *r.Forward
				cluster := *p.Clusters[slices.IndexFunc(p.Clusters, func(c *ir.Cluster) bool { return c.Name == forward.Clusters[0].Cluster })]
				forward.Clusters, cluster.Name = nil, ""
				text, err := json.Marshal([]any{forward, r.CORS, r.Features, r.Filters, cluster})
				if err != nil {
					t.Fatal(err)
				}
				// Only a route's own CORS policy is exclusive; see the golden case cors-and-the-backend.
				return originsField.ReplaceAllString(strings.Replace(string(text), `,"exclusive":true`, "", 1), "")
			}
		}
	}
	t.Fatalf("%v: the route does not forward", policies)
	return ""
}

func TestEveryRoutePolicyFieldIsInherited(t *testing.T) {
	paths := policyFields(t)
	for i, path := range paths {
		sample, isGuard := policySamples[path], slices.Contains(routepolicy.GuardNames(), path)
		for _, api := range routeAPIs {
			if api.kind == sample.ignoredBy {
				continue
			}
			t.Run(path+"/"+strings.Join(api.targets, ","), func(t *testing.T) {
				check := func(rule, want, own string, policies ...string) {
					t.Helper()
					if got := api.effect(t, own, policies...); got != want {
						t.Errorf("%s: %v\n got %s\nwant %s", rule, policies, got, want)
					}
				}
				widest, narrowest := api.targets[0], api.targets[len(api.targets)-1]
				a := func(target string) string { return policyWith("a", target, path, sample.a) }
				b := func(target string) string { return policyWith("b", target, path, sample.b) }
				none, onlyA, onlyB := api.effect(t, ""), api.effect(t, "", a(narrowest)), api.effect(t, "", b(narrowest))
				if onlyA == none || onlyB == none || onlyA == onlyB {
					t.Fatalf("the samples must have different effects:\n%s\n%s\n%s", none, onlyA, onlyB)
				}
				overridden := onlyB
				if isGuard {
					if overridden = api.effect(t, "", a(widest), b(narrowest)); overridden == onlyA || overridden == onlyB {
						t.Errorf("both guards must apply: %s", overridden)
					}
				} else {
					check("the older policy takes precedence", onlyA, "", a(narrowest), b(narrowest))
				}
				for n, wider := range api.targets[:len(api.targets)-1] {
					check("inherited", onlyA, "", a(wider))
					check("a narrower target overrides a setting and adds a guard", overridden, "", a(wider), b(api.targets[n+1]))
				}
				if isGuard {
					return
				}
				// The neighbors include another field of a setting that merges by field.
				for _, other := range []string{paths[i-1], paths[(i+1)%len(paths)]} {
					if api.kind == policySamples[other].ignoredBy {
						continue
					}
					unrelated := policyWith("c", narrowest, other, policySamples[other].a)
					both := api.effect(t, "", a(widest), unrelated)
					if both == onlyA || both == api.effect(t, "", unrelated) {
						t.Errorf("the setting and %s must both apply: %s", other, both)
					}
				}
				if own := map[string]string{"Mapping": sample.mapping, "HTTPRoute": sample.rule}[api.kind]; own != "" {
					check("the route's own field takes precedence", api.effect(t, own), own, a(narrowest))
				}
			})
		}
	}
}

func TestEveryRoutePolicyFieldReachesEnvoy(t *testing.T) {
	// The names of clusters are hashes of the IR, so they differ even if the back end ignores a field.
	encoded := func(path, value string) (resources []string) {
		r := routeAPIs[0].compile(t, "", policyWith("a", "Mapping", path, value))
		for _, list := range r.Resources {
			for _, resource := range list {
				text := string(resource.Value)
				for _, c := range r.Program.Clusters {
					text = strings.ReplaceAll(text, c.Name, "")
				}
				resources = append(resources, text)
			}
		}
		return slices.Sorted(slices.Values(resources))
	}
	for _, path := range policyFields(t) {
		if sample := policySamples[path]; slices.Equal(encoded(path, sample.a), encoded(path, sample.b)) {
			t.Errorf("%s: %s and %s give the same Envoy configuration", path, sample.a, sample.b)
		}
	}
}

func TestEveryTrafficSettingReportsConflicts(t *testing.T) {
	for _, path := range policyFields(t) {
		sample := policySamples[path]
		r := routeAPIs[0].compile(t, "", policyWith("a", "Host", path, sample.a), policyWith("b", "Host", path, sample.b))
		var got, want []string
		for _, d := range r.Diagnostics {
			if d.Code.ID == "CH-ATTACH-004" {
				got = append(got, d.Object.Name+" "+d.Path)
			}
		}
		if !slices.Contains(routepolicy.GuardNames(), path) {
			want = []string{"b spec." + path}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: conflicts = %q, want %q", path, got, want)
		}
	}
}
