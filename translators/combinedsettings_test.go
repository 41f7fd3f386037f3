package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// policyManifest returns a RoutePolicy in the namespace app. target is "Kind/name".
func policyManifest(name, target, fields string) string {
	kind, targetName, _ := strings.Cut(target, "/")
	group := map[string]string{"Host": "getambassador.io", "Mapping": "getambassador.io", "Ingress": "networking.k8s.io"}[kind]
	if group == "" {
		group = "gateway.networking.k8s.io"
	}
	return fmt.Sprintf("---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: app}, "+
		"spec: {targetRefs: [{group: %s, kind: %s, name: %s}], %s}}\n", name, group, kind, targetName, fields)
}

// routeNamed returns the first route of the object with the name.
func routeNamed(t *testing.T, r *translators.Result, name string) *ir.Route {
	t.Helper()
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if !route.Own && len(route.Origins) > 0 && route.Origins[0].Name == name {
					return route
				}
			}
		}
	}
	t.Fatalf("%s has no route: %v", name, r.Diagnostics)
	return nil
}

// reported returns the kinds and names of the objects with a diagnostic of the code.
func reported(r *translators.Result, code string) string {
	var objects []string
	for _, d := range r.Diagnostics {
		if d.Code.ID == code {
			objects = append(objects, d.Object.Kind+"/"+d.Object.Name)
		}
	}
	return strings.Join(objects, " ")
}

func TestBackendRequestLimitsEachTry(t *testing.T) {
	t.Parallel()
	const both, onlyTry = "timeouts: {request: 5s, backendRequest: 1s}", "timeouts: {backendRequest: 1s}"
	const retries, global = "retry: {attempts: 2}", "retry_policy: {retry_on: 5xx, num_retries: 2, per_try_timeout: 9s}"
	for _, c := range []struct {
		rule, policy, module string
		request, perTry      int64
	}{
		{both, "", "", 1000, 0},
		{both + ", " + retries, "", "", 5000, 1000},
		{both, retries, "", 5000, 1000},
		{both, "retry: {perTryTimeout: 200ms}, timeouts: {request: 9s}", "", 5000, 1000},
		{both, "", global, 5000, 1000},
		{onlyTry, "timeouts: {request: 9s}", "", 1000, 0},
		{onlyTry, retries, "", 3500, 1000},
		{onlyTry, "", global, 3500, 1000},
		{onlyTry, "retry: {attempts: 0}", global, 1000, 1000},
		{onlyTry, retries + ", timeouts: {request: 9s}", "", 9000, 1000},
		{onlyTry, "timeouts: {request: 9s}", global, 9000, 1000},
		{onlyTry, retries + ", timeouts: {request: 500ms}", "", 1000, 1000},
		{onlyTry, retries + ", timeouts: {request: 0s}", "", 0, 1000},
		{onlyTry + ", " + retries, "timeouts: {request: 500ms}", "", 1000, 1000},
		{onlyTry + ", " + retries, "grpcWeb: false", "", 0, 1000},
		{"timeouts: {request: 5s, backendRequest: 0s}", "retry: {perTryTimeout: 200ms}", "", 5000, 0},
		{"timeouts: {backendRequest: 0s}, " + retries, "timeouts: {request: 9s}", "", 9000, 0},
		{"timeouts: {backendRequest: 0s}", retries + ", timeouts: {request: 9s}", "", 0, 0},
		{"timeouts: {request: 5s, backendRequest: 0s}", "", global, 5000, 0},
	} {
		input := routeOf("HTTPRoute", "r", "rules: [{"+c.rule+", "+toWeb+"}]") + manifestOf("Module", "default/ambassador", "config: {"+c.module+"}")
		if c.policy != "" {
			input += policyManifest("p", "Gateway/public", c.policy)
		}
		r := compileRoutes(t, input)
		expectDiagnostics(t, r)
		f, perTry := routeNamed(t, r, "r").Forward, int64(0)
		if f.Retry != nil && f.Retry.PerTryTimeoutMillis != nil {
			perTry = *f.Retry.PerTryTimeoutMillis
		}
		if f.TimeoutMillis != c.request || perTry != c.perTry {
			t.Errorf("%+v: got %d ms for the request and %d ms for a try", c, f.TimeoutMillis, perTry)
		}
	}
}

func TestCanaryMappingGetsTheSettingsOfItsMainMapping(t *testing.T) {
	t.Parallel()
	const match = "hostname: a.test, prefix: /, service: web"
	base := clearListener + manifestOf("Host", "h", "hostname: a.test, requestPolicy: {insecure: {action: Route}}") +
		policyManifest("host", "Host/h", "timeouts: {request: 7s}, ipAllow: [10.0.0.0/8], optionalGuards: [ipAllow]") +
		manifestOf("Mapping", "main, labels: {app: shop}", match)
	const settings = "timeouts: {request: 60s}, requestHeaders: {set: {x-key: k}}, skipGuards: [ipAllow]"
	byName := policyManifest("p", "Mapping/main", settings)
	bySelector := "---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app}, " +
		"spec: {targetSelectors: [{matchLabels: {app: shop}}], " + settings + "}}\n"
	canary := manifestOf("Mapping", "canary", match+", weight: 10")
	for name, c := range map[string]struct{ input, want string }{
		"policy by name":     {byName + canary, "60000 ms, 1 headers"},
		"policy by selector": {bySelector + canary, "60000 ms, 1 headers"},
		"whole weight":       {byName + manifestOf("Mapping", "canary", match+", weight: 100"), "60000 ms, 1 headers"},
		"own field":          {byName + manifestOf("Mapping", "canary", match+", weight: 10, timeout_ms: 5"), "5 ms, 1 headers"},
		"own policy":         {byName + canary + policyManifest("own", "Mapping/canary", "retry: {}"), "7000 ms, 0 headers"},
		"other namespace":    {byName + manifestOf("Mapping", "other/canary", match+", weight: 10"), "7000 ms, 0 headers"},
		"no weight":          {byName + manifestOf("Mapping", "canary", match), "7000 ms, 0 headers"},
	} {
		_, r := newScenario(t, base).edit(c.input)
		route := routeNamed(t, r, "canary")
		if got := fmt.Sprintf("%d ms, %d headers", route.Forward.TimeoutMillis, len(route.RequestHeaders.Add)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		if len(route.Features) != 1 {
			t.Errorf("%s: the canary has the guards %v", name, route.Features)
		}
	}
}

func TestTLSUsesTheExternalName(t *testing.T) {
	t.Parallel()
	external := func(name string) string {
		return manifestOf("Service", "web", "type: ExternalName, externalName: "+name)
	}
	mapping := func(service string) string {
		return clearListener + manifestOf("Mapping", "r", "hostname: '*', prefix: /, service: "+service)
	}
	ingress := ingressBase + manifestOf("Ingress", "r", ingressRule("chancery", "a.test", "/", "web"))
	for _, c := range []struct{ input, want string }{
		{mapping("web") + policyManifest("p", "Mapping/r", "backend: {tls: {}}"), "NAME [NAME]"},
		{mapping("web") + policyManifest("p", "Mapping/r", "backend: {tls: {serverName: own.test}}"), "own.test [own.test]"},
		{ingress + policyManifest("p", "Ingress/r", "backend: {tls: {insecureSkipVerify: true}}"), "NAME []"},
		{mapping("'https://web'"), "NAME []"},
		{mapping("'https://web', host_rewrite: own.test"), "own.test []"},
	} {
		st := newScenario(t, c.input)
		for _, name := range []string{"cdn.example.net", "other.example.net."} {
			_, r := st.edit(external(name))
			tls := ir.Find(r.Program.Clusters, routeNamed(t, r, "r").Forward.Clusters[0].Cluster).TLS
			if got, want := fmt.Sprint(tls.SNI, " ", tls.VerifySAN), strings.ReplaceAll(c.want, "NAME", strings.TrimSuffix(name, ".")); got != want {
				t.Errorf("%s: got %s, want %s", c.input, got, want)
			}
		}
	}
}

func TestBackendTLSPolicyCoversEveryAPI(t *testing.T) {
	t.Parallel()
	policy := func(section string) string {
		return manifestOf("Service", "web", "ports: [{name: web, port: 80}, {name: admin, port: 81}]") + manifestOf("BackendTLSPolicy", "tls",
			"targetRefs: [{group: '', kind: Service, name: web"+section+"}], validation: {hostname: web.test, wellKnownCACertificates: System}")
	}
	guarded := func(url string) string {
		return gatewayBase + gatewayWith(httpListener, "") + routeOf("HTTPRoute", "r", "rules: [{"+toNext+"}]") +
			policyManifest("p", "HTTPRoute/r", "externalAuth: {http: {url: '"+url+"'}}")
	}
	byDNS := clearListener + manifestOf("Mapping", "r", "hostname: '*', prefix: /, service: web")
	for _, c := range []struct {
		input, section string
		verified       bool
		warned         string
	}{
		{byDNS, "", true, ""},
		{byDNS, ", sectionName: admin", false, ""},
		{byDNS, ", sectionName: absent", false, "Mapping/r"},
		{byDNS + policyManifest("p", "Mapping/r", "backend: {tls: {insecureSkipVerify: true}}"), "", true, ""},
		{routesToWeb["Mapping"], ", sectionName: web", true, ""},
		{routesToWeb["Mapping"], ", sectionName: admin", false, ""},
		{routesToWeb["Ingress"], "", true, ""},
		{routesToWeb["HTTPRoute"], "", true, ""},
		{guarded("http://web"), "", true, ""},
		{guarded("https://web:80"), "", false, ""},
	} {
		_, r := newScenario(t, c.input).edit(policy(c.section))
		for _, cluster := range r.Program.Clusters {
			verified := cluster.TLS != nil && slices.Equal(cluster.TLS.VerifySAN, []string{"web.test"})
			if cluster.Service == "web" && verified != c.verified {
				t.Errorf("%s%s: %s has the TLS settings %+v", c.input, c.section, cluster.Name, cluster.TLS)
			}
		}
		if reported(r, "CH-CLUSTER-701") != c.warned {
			t.Errorf("%s%s: got %v, want a warning for %q", c.input, c.section, r.Diagnostics, c.warned)
		}
	}
	_, r := newScenario(t, routesToWeb["HTTPRoute"]).edit(policy(", sectionName: absent"))
	if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return strings.Contains(d.Message, "clear text") }) {
		t.Errorf("a sectionName that is not a port gives %v", r.Diagnostics)
	}
}

func TestAuthThatWaitsForAGRPCStreamIsReported(t *testing.T) {
	t.Parallel()
	routes := clearListener + routeOf("GRPCRoute", "stream", "hostnames: [g.test], rules: [{"+toWeb+"}]") + routeOf("HTTPRoute", "page", "rules: [{"+toWeb+"}]") +
		manifestOf("Mapping", "stream", "hostname: '*', prefix: /a, service: web, grpc: true") +
		manifestOf("Mapping", "open", "hostname: '*', prefix: /b, service: web, grpc: true, bypass_auth: true")
	routes = strings.Replace(routes, "port: 8080", "port: 8081", 1)
	authService := func(fields string) string {
		return "---\n{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: a}, spec: {auth_service: auth, " + fields + "}}\n"
	}
	const auth = "externalAuth: {http: {url: 'http://auth'}"
	for _, c := range []struct{ guard, want string }{
		{policyManifest("p", "Gateway/public", auth+", maxBodyBytes: 10}"), "GRPCRoute/stream"},
		{policyManifest("p", "Mapping/stream", auth+", maxBodyBytes: 10}"), "Mapping/stream"},
		{policyManifest("p", "Gateway/public", auth+"}"), ""},
		{authService("include_body: {max_bytes: 10, allow_partial: true}"), "GRPCRoute/stream Mapping/stream"},
		{authService(""), ""},
	} {
		if r := compileRoutes(t, routes+c.guard); reported(r, "CH-ATTACH-702") != c.want {
			t.Errorf("%s: got %v, want warnings for %q", c.guard, r.Diagnostics, c.want)
		}
	}
}

func TestRewriteWithInvalidResultsIsReportedAndServed(t *testing.T) {
	t.Parallel()
	mapping := func(fields string) string {
		return clearListener + manifestOf("Mapping", "r", "hostname: '*', prefix: /app, service: web, "+fields)
	}
	filter := routeOf("HTTPRoute", "r", "rules: [{filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: '/a?b=1'}}}], "+toWeb+"}]")
	for _, c := range []struct{ input, want string }{
		{mapping("") + policyManifest("p", "Mapping/r", "rewrite: {pattern: /app, substitution: ''}"), "RoutePolicy/p"},
		{mapping("") + policyManifest("p", "Mapping/r", "rewrite: {pattern: ^/app, substitution: ''}"), ""},
		{mapping("regex_rewrite: {pattern: /app, substitution: ''}"), "Mapping/r"},
		{mapping("regex_rewrite: {pattern: ^/app, substitution: ''}"), ""},
		{mapping("rewrite: '/a?b=1'"), "Mapping/r"},
		{gatewayBase + gatewayWith(httpListener, "") + filter, "HTTPRoute/r"},
	} {
		r := newScenario(t, c.input).last
		if reported(r, "CH-ATTACH-701") != c.want || routeNamed(t, r, "r").Forward == nil {
			t.Errorf("%s: got %v, want a warning for %q", c.input, r.Diagnostics, c.want)
		}
	}
	if got := *routeNamed(t, newScenario(t, mapping("rewrite: v2")).last, "r").Forward.PrefixRewrite; got != "/v2" {
		t.Errorf("the prefix becomes %q", got)
	}
}

func TestErrorPageStatusIsValidated(t *testing.T) {
	t.Parallel()
	for status, valid := range map[int]bool{200: true, 404: true, 599: true, 0: false, 204: false, 302: false, 600: false} {
		r := newScenario(t, routesToWeb["HTTPRoute"]+policyManifest("p", "HTTPRoute/r", fmt.Sprintf("errorPages: [{codes: [403], body: x, status: %d}]", status))).last
		pages, _ := routeNamed(t, r, "r").Filters[ir.FilterCustomResponse].(*ir.ErrorResponses)
		if applied := pages != nil && pages.Rules[0].NewStatus == uint32(status); applied != valid || (r.Errors() == 0) != valid {
			t.Errorf("status %d: got %+v and %v", status, pages, r.Diagnostics)
		}
	}
}

func TestGuardPrefersIPv4(t *testing.T) {
	t.Parallel()
	input := routesToWeb["HTTPRoute"] + policyManifest("p, uid: p", "HTTPRoute/r", "externalAuth: {http: {url: 'http://auth'}}")
	for service, want := range map[string]string{
		"clusterIP: 10.0.0.1, ipFamilies: [IPv4, IPv6]":  "10.0.0.1",
		"clusterIP: 'fd00::1', ipFamilies: [IPv6]":       "fd00::1",
		"clusterIP: 'fd00::1', ipFamilies: [IPv6, IPv4]": "",
	} {
		objects, _ := parse(t, "", input+manifestOf("Service", "auth, uid: auth", service+", ports: [{port: 80}]"))
		r := newCompiler().Compile(snapshot.Empty().Derive(objects, nil, nil))
		c := ir.Find(r.Program.Clusters, routeNamed(t, r, "r").Features[0].ExternalAuth.Service.Cluster)
		if c.ClusterIP != want || c.DNSFamily != "v4_preferred" {
			t.Errorf("%s: got the address %q and the family %q", service, c.ClusterIP, c.DNSFamily)
		}
	}
}
