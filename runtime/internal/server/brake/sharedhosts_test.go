package brake

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestCountIncludesWildcardRoutesThatLoseASharedHost(t *testing.T) {
	t.Parallel()
	route := func(namespace, host, path string) string {
		return objecttest.Manifest("Service", namespace+"/web", "ports: [{port: 80}]") +
			objecttest.Manifest("HTTPRoute", namespace+"/web", "parentRefs: [{name: g, namespace: edge}], hostnames: ['"+host+"'], "+
				"rules: [{matches: [{path: {value: "+path+"}}], backendRefs: [{name: web, port: 80}]}]")
	}
	tenant := func(name, grants string) string {
		return objecttest.Manifest("Tenant", "/"+name, "owner: o, namespaces: ["+name+"], "+grants)
	}
	onPath := func(name string) string { return tenant(name, "paths: [{host: www.x.test, prefix: /"+name+"}]") }
	teams := objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		objecttest.Manifest("Gateway", "edge/g",
			"gatewayClassName: c, listeners: [{name: a, port: 9000, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]") +
		route("shop", "*.x.test", "/shop") + route("wiki", "*.x.test", "/wiki") + route("other", "*.y.test", "/")
	for name, c := range map[string]struct{ mode, stored, added, stopped string }{
		"a new team":                        {"enforce", "", onPath("new"), "shop wiki"},
		"a team on that host":               {"enforce", route("new", "www.x.test", "/new"), onPath("new"), "shop wiki"},
		"a whole host with a route":         {"enforce", route("new", "www.x.test", "/new"), tenant("new", "hosts: [www.x.test]"), ""},
		"a route that names the whole host": {"enforce", route("old", "www.x.test", "/old"), tenant("new", "hosts: [www.x.test]"), "old"},
		"not the platform's route":          {"enforce", route("edge", "*.x.test", "/status"), onPath("new"), "shop wiki"},
		"routes that get no requests":       {"enforce", route("edge", "www.x.test", "/"), onPath("new"), ""},
		"a whole host":                      {"enforce", "", tenant("new", "hosts: [www.x.test]"), ""},
		"a host that is closed before":      {"enforce", onPath("first"), onPath("new"), ""},
		"the mode warn":                     {"warn", "", onPath("new"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBrake(0)
			b.config().Settings.Tenancy = c.mode
			next := func() *snapshot.Snapshot { return load(t, teams+c.stored+c.added) }
			m, err := b.newEvaluation(b.dryRunConfig(), nil).measure(t.Context(), "", load(t, teams+c.stored), next)
			if err != nil || m.err != nil {
				t.Fatal(err, m.err)
			}
			var namespaces []string
			for _, ref := range m.stopped {
				namespaces = append(namespaces, ref.Namespace)
			}
			testenv.Same(t, "the namespaces of the stopped routes", strings.Join(namespaces, " "), c.stopped)
		})
	}
}
