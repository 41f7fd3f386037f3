package translators_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routesOfKind returns the routes of a kind of object.
func routesOfKind(r *translators.Result, kind string) (routes []*ir.Route) {
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if len(route.Origins) > 0 && route.Origins[0].Kind == kind && !route.Own {
					routes = append(routes, route)
				}
			}
		}
	}
	return routes
}

// expectSource checks the name of the object that supplies a field. want is "" for the route's own value or a default.
func (api routeAPI) expectSource(t *testing.T, field, want, own string, objects ...string) {
	t.Helper()
	source, _ := routesOfKind(api.compile(t, own, objects...), api.kind)[0].Sources.Of(field)
	if source.Object.Name != want {
		t.Errorf("%s of a %s with {%s} comes from %q, want %q", field, api.kind, own, source.Object.Name, want)
	}
}

func TestSourcesNameTheWinningPolicy(t *testing.T) {
	t.Parallel()
	for _, path := range policyFields(t) {
		if slices.Contains(routepolicy.GuardNames(), path) {
			continue
		}
		t.Run(path, func(t *testing.T) {
			sample := policySamples[path]
			for i, own := range map[int]string{0: sample.mapping, 2: sample.rule} {
				api := routeAPIs[i]
				wide := policyWith("wide", api.targets[0], path, sample.a)
				api.expectSource(t, path, "wide", "", wide)
				api.expectSource(t, path, "narrow", "", wide, policyWith("narrow", api.kind, path, sample.b))
				if own != "" {
					api.expectSource(t, path, "", own, wide)
				}
			}
		})
	}
}

func TestSourcesOfSettingsWithSeveralParts(t *testing.T) {
	t.Parallel()
	wide := func(path, value string) string { return policyWith("wide", "Gateway", path, value) }
	narrow := func(path, value string) string { return policyWith("narrow", "HTTPRoute", path, value) }
	const backendRequest = "timeouts: {backendRequest: 2s}"
	for name, c := range map[string]struct {
		own      string
		policies []string
		want     map[string]string
	}{
		"circuit breakers": {"", []string{wide("circuitBreaker.maxRequests", "7"), narrow("circuitBreaker.maxRetries", "8")},
			map[string]string{"circuitBreaker.maxRequests": "wide", "circuitBreaker.maxRetries": "narrow", "circuitBreaker.maxConnections": ""}},
		"headers": {"", []string{wide("requestHeaders", "{set: {X-A: a}}"), narrow("requestHeaders", "{set: {x-a: b}, remove: [x-b]}")},
			map[string]string{"requestHeaders.set.x-a": "wide", "requestHeaders.remove.x-b": "narrow", "requestHeaders.set.x-ab": ""}},
		"a fixed response": {"", []string{wide("response", "{status: 503}"), narrow("cors", "{allowOrigins: ['https://a.test']}")},
			map[string]string{"response": "wide", "cors.allowOrigins": "narrow"}},
		"own retries": {"retry: {attempts: 3}", []string{wide("retry", "{attempts: 7, maxBodyBytes: 9}")},
			map[string]string{"retry.attempts": "", "retry.maxBodyBytes": "wide"}},
		"backendRequest with retries": {backendRequest, []string{wide("retry", "{attempts: 7}"), narrow("timeouts.request", "9s")},
			map[string]string{"retry.attempts": "wide", "retry.perTryTimeout": "", "timeouts.request": "narrow"}},
		"backendRequest alone": {backendRequest, []string{wide("timeouts.request", "9s")}, map[string]string{"timeouts.request": ""}},
	} {
		t.Run(name, func(t *testing.T) {
			for field, want := range c.want {
				routeAPIs[2].expectSource(t, field, want, c.own, c.policies...)
			}
		})
	}
}

func TestSourcesNameTheModuleResource(t *testing.T) {
	t.Parallel()
	for field, config := range map[string]string{
		"timeouts.request":           "cluster_request_timeout_ms: 9000",
		"retry":                      "retry_policy: {retry_on: 5xx}",
		"cors":                       "cors: {origins: ['https://own.test']}",
		"loadBalancer":               "resolver: endpoint, load_balancer: {policy: round_robin}",
		"circuitBreaker.maxRequests": "circuit_breakers: [{max_requests: 9}]",
		"backend.idleTimeout":        "cluster_idle_timeout_ms: 9000",
		"backend.tcpKeepalive":       "keepalive: {probes: 9}",
		"responseHeaders.add.x-a":    "defaults: {add_response_headers: {x-a: b}}",
	} {
		t.Run(field, func(t *testing.T) {
			module := "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {" + config + "}}}"
			for _, api := range routeAPIs[:3] {
				api.expectSource(t, field, "ambassador", "", module)
			}
			// Most samples repeat the value of the Module resource, so the value alone does not show the source.
			for i, own := range map[int]string{0: policySamples[field].mapping, 2: policySamples[field].rule} {
				if own != "" {
					routeAPIs[i].expectSource(t, field, "", own, module)
				}
			}
		})
	}
}

func TestSourcesNameChanceryDefaults(t *testing.T) {
	t.Parallel()
	defaults := "{apiVersion: v1, kind: ConfigMap, metadata: { name: chancery-defaults, namespace: default}, " +
		"data: {defaults.yaml: '{serverName: edge, ingressDefaults: HTTPRoute, backends: {maxRequests: 9}}'}}"
	for _, api := range routeAPIs {
		api.expectSource(t, "circuitBreaker.maxRequests", "chancery-defaults", "", defaults)
		api.expectSource(t, "circuitBreaker.maxConnections", "", "", defaults)
	}
	ingress := routeAPIs[1]
	ingress.object = strings.Replace(ingress.object, ", annotations: {kubernetes.io/ingress.class: ambassador}}, spec: {", "}, spec: {ingressClassName: own, ", 1)
	class := "{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: { name: own}, spec: {controller: chancery.dev/ingress-controller}}"
	ingress.expectSource(t, "timeouts.request", "chancery-defaults", "", defaults, class)
	for _, l := range routeAPIs[0].compile(t, "", defaults).Program.Listeners {
		if source, _ := l.Chains[0].HTTP.Settings.Sources.Of("serverName"); source.At != "data.defaults.yaml.serverName" {
			t.Errorf("the serverName of %s comes from %+v", l.Name, source)
		}
	}
}

func TestRoutesShareTheirGlobalSources(t *testing.T) {
	t.Parallel()
	mapping := routeAPIs[0]
	if sources := routesOfKind(mapping.compile(t, ""), "Mapping")[0].Sources; sources != nil {
		t.Errorf("a route that inherits nothing has %+v", sources)
	}
	other := strings.NewReplacer("name: x", "name: other", "prefix: /", "prefix: /other", "OWN", "").Replace(mapping.object)
	module := "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {cluster_request_timeout_ms: 9}}}"
	routes := routesOfKind(mapping.compile(t, "", other, module), "Mapping")
	if len(routes) != 2 || routes[0].Sources == nil || routes[0].Sources != routes[1].Sources {
		t.Errorf("the routes do not share one record: %+v", routes)
	}
}
