package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// httpsGateway returns the Gateway edge, with one listener for all hosts, and its class.
func (s *balancedSite) httpsGateway() string {
	return join(
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: c, listeners: [{name: https, port: %d, protocol: HTTPS, "+
			"tls: {certificateRefs: [{name: a}]}}]", s.port)),
	)
}

// awaitVirtualHost waits until a host has its own virtual host, or has none. A merged one is named after its first domain.
func (s *balancedSite) awaitVirtualHost(host string, want bool) {
	s.t.Helper()
	testenv.Eventually(s.t, fmt.Sprint(host, " has its own virtual host: ", want), func() bool {
		dump := s.gateway.envoy("/config_dump?resource=dynamic_route_configs")
		return strings.Contains(dump, `"name": "`+host+`"`) == want
	})
}

func TestHeldRequestsSurviveEditsThatMergeAndPartVirtualHosts(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newBalancedSite(t)
		defer s.finish()
		route := func(name, hostnames, path, service string) string {
			return v1Object("HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: edge}], hostnames: [%s], "+
				"rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]}]", hostnames, path, service))
		}
		s.base = join(s.base, s.httpsGateway(),
			route("web", "a.test, b.test", "/", "a"), route("slow", "a.test, b.test", "/slow", "slow"))
		s.start("", args...)
		s.await("b.test", "b.test", "/admin", 200)
		s.awaitVirtualHost("b.test", false)

		s.editInFlight("b.test", "b.test", join(route("admin", "b.test", "/admin", "a"), policyOn("admin", "HTTPRoute/admin", officeOnly)))
		s.expect(map[string]int{"b.test/admin": 403, "a.test/admin": 200, "b.test/": 200})
		s.awaitVirtualHost("b.test", true)

		// The held request's virtual host disappears.
		s.editInFlight("b.test", "b.test", join(route("admin", "a.test, b.test", "/admin", "a"), policyOn("admin", "HTTPRoute/admin", officeOnly)))
		s.await("a.test", "a.test", "/admin", 403)
		s.expect(map[string]int{"b.test/admin": 403, "a.test/": 200, "b.test/": 200})
		s.awaitVirtualHost("b.test", false)
	})
}

func TestHeldRequestsSurviveEditsThatExcludeAHost(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newBalancedSite(t)
		defer s.finish()
		s.base = join(s.base, s.httpsGateway(),
			v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: a, port: 80}]}, "+
				"{matches: [{path: {value: /slow}}], backendRefs: [{name: slow, port: 80}]}]"))
		tenantOf := func(host string) string { return tenantWith("t", "namespaces: [t], hosts: ["+host+"]") }
		s.start(tenantOf("c.test"), args...)
		s.await("b.test", "b.test", "/", 200)
		s.awaitVirtualHost("c.test", true)

		// The held request's host leaves the virtual host of the routes for all hosts, and another one returns there.
		s.editInFlight("b.test", "b.test", tenantOf("b.test"))
		s.expect(map[string]int{"b.test/": 404, "a.test/": 200, "c.test/": 200})
		s.awaitVirtualHost("b.test", true)
	})
}
