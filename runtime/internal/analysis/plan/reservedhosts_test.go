package plan

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestCompareNamesTheHostThatATenantTakesFromAWildcard(t *testing.T) {
	t.Parallel()
	route := func(namespace, host string) string {
		return objecttest.Manifest("Service", namespace+"/web", "ports: [{port: 80}]") +
			objecttest.Manifest("HTTPRoute", namespace+"/r", "parentRefs: [{name: all, namespace: default}], hostnames: ['"+host+"'], "+
				"rules: [{matches: [{path: {value: /"+namespace+"}}], backendRefs: [{name: web, port: 80}]}]")
	}
	tenant := func(name, grants string) string {
		return objecttest.Manifest("Tenant", "/"+name, "owner: o, namespaces: ["+name+"], "+grants)
	}
	wiki := route("wiki", "*.x.test") + objecttest.Manifest("Gateway", "default/all",
		"gatewayClassName: c, listeners: [{name: a, port: 8090, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]")
	loses := func(host, source string) []string {
		return []string{"can reject requests: HTTPRoute/wiki/r", "hostnames: *.x.test -> *.x.test except " + host + ", from " + source}
	}
	onPath := tenant("shop", "paths: [{host: www.x.test, prefix: /shop}]")
	for name, c := range map[string]struct {
		old, now string
		want     []string
	}{
		"paths":      {"", onPath, loses("www.x.test", "Tenant/shop spec.paths")},
		"hosts":      {"", tenant("shop", "hosts: [www.x.test]"), loses("www.x.test", "Tenant/shop spec.hosts")},
		"a wildcard": {"", tenant("shop", "hosts: ['*.a.x.test']"), loses("*.a.x.test", "Tenant/shop spec.hosts")},
		"except": {tenant("wiki", "hosts: ['*.x.test']"), tenant("wiki", "hosts: ['*.x.test'], except: [www.x.test]"),
			loses("www.x.test", "Tenant/wiki spec.except")},
		"another domain":      {"", tenant("shop", "hosts: [www.y.test]"), nil},
		"a host that it lost": {onPath, onPath + tenant("blog", "paths: [{host: www.x.test, prefix: /blog}]"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testenv.EqualLines(t, planOf(t, wiki+c.old, wiki+c.now), c.want...)
		})
	}
}
