package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func numbered(n int, format string) string {
	var items []string
	for i := range n {
		items = append(items, fmt.Sprintf(format, i))
	}
	return strings.Join(items, ", ")
}

// largeRoute returns the route "big" with the paths /p0, /p1 and so on, on shop.test and b.test.
func (api routeAPI) largeRoute(paths int) string {
	if api == httpRoutes {
		return strings.NewReplacer("[shop.test]", "[shop.test, b.test]", "{path: {type: PathPrefix, value: /}}", numbered(paths, "{path: {value: /p%d}}")).
			Replace(api.route("name: big, namespace: shop", "/"))
	}
	rule := "http: {paths: [" + numbered(paths, "{path: /p%d, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}") + "]}"
	return `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: big, namespace: shop}, spec: {ingressClassName: c,
		rules: [{host: shop.test, ` + rule + `}, {host: b.test, ` + rule + `}]}}`
}

func TestMaxRouteSize(t *testing.T) {
	t.Parallel()
	tenant := func(size int) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop},
		spec: {owner: o, namespaces: [shop], hosts: [shop.test, b.test], maxRouteSize: %d}}`, size)
	}
	const service = `{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {a: b}, ports: [{port: 80}]}}`
	for _, api := range []routeAPI{ingresses, httpRoutes} {
		t.Run(api.kind, func(t *testing.T) {
			home := api.route("name: home, namespace: shop", "/")
			c := newCluster(t, tenant(4), service, home)
			c.expect(api.largeRoute(2), "", true, "")
			c.expect(api.largeRoute(3), "", false, "has 6 combinations of a host and a match, but tenant shop may have at most 4")

			t.Log("A stored excess keeps its previous version, and only its guarded requests close.")
			c.store(api.largeRoute(2), api.guard("big"))
			c.serves(api.port, "/p0", "big")
			c.store(api.largeRoute(3))
			c.serves(api.port, "/p0", "big")
			c.serves(api.port, "/p2", "503")
			c.store(tenant(6))
			c.serves(api.port, "/p2", "big")
			if _, text := c.review(tenant(2), tenant(6)); strings.Contains(text, "would be served") || !strings.Contains(text, "CH-TENANT-014") {
				t.Errorf("a lower limit gets the warnings %s", text)
			}
			c.store(tenant(2))
			c.serves(api.port, "/p0", "503")
			c.serves(api.port, "/other", "home")

			t.Log("The same holds in a new pod.")
			c = newCluster(t, tenant(4), service, home, api.largeRoute(3))
			c.serves(api.port, "/p0", "home")
			c.store(api.guard("big"))
			c.serves(api.port, "/p0", "503")
			c.serves(api.port, "/other", "home")
		})
	}
}

func denyList(ranges int) string {
	return strings.Replace(ingresses.guard("big"), "basicAuth: {secretRef: {name: users}}", "ipDeny: ["+numbered(ranges, "'2001:db8:%x::1'")+"]", 1)
}

func TestRulesSeeEachEditOfASharedPart(t *testing.T) {
	t.Parallel()
	annotated := func(end string) string {
		return strings.Replace(ingresses.largeRoute(2), "namespace: shop", "namespace: shop, annotations: {a: "+strings.Repeat("x", 2000)+end+"}", 1)
	}
	const tenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [shop.test, b.test]}}`
	for condition, edit := range map[string][2]string{
		`"2001:db8:64::1/128" in input.route.ip_rules.deny`:               {denyList(100), denyList(101)},
		`contains(input.route.guards[_].description, "2001:db8:64::1")`:   {denyList(100), denyList(101)},
		`contains(json.marshal(input.route), "2001:db8:64::1")`:           {denyList(100), denyList(101)},
		`input.route.served; endswith(input.origin.annotations.a, "new")`: {annotated("old"), annotated("new")},
	} {
		platform := routeRule(`deny contains "found it" if { ` + condition + " }")
		own := strings.NewReplacer("namespace: edge", "namespace: shop", "chancery.route", "chancery.tenants.shop").Replace(platform)
		for _, rule := range []string{platform, own} {
			c := newCluster(t, tenant, rule, annotated("old"), denyList(100))
			c.expect(edit[0], edit[0], true, "")
			c.expect(edit[1], edit[0], false, "found it")
		}
	}
}

// This test counts the allocations of the whole process, so it is not parallel.
func TestCostGrowsWithTheSizeOfAnObject(t *testing.T) {
	testenv.Integration(t)
	rule := routeRule(`deny contains "no" if count(input.route.ip_rules.deny) > 10000`)
	for name, edit := range map[string]func(c *cluster, size int){
		"added paths": func(c *cluster, size int) {
			c.expect(ingresses.largeRoute(size+size/10), ingresses.largeRoute(size), true, "")
		},
		"addresses for paths": func(c *cluster, size int) { c.expect(denyList(size*10), "", true, "") },
		"an added address": func(c *cluster, size int) {
			c.store(denyList(size * 10))
			c.expect(denyList(size*10+1), denyList(size*10), true, "")
		},
		"a rejected edit": func(c *cluster, size int) {
			c.serves(ingresses.port, "/p1", "big")
			c.store(strings.NewReplacer("/p0,", "'/a?b',", "/p", "/v2/p").Replace(ingresses.largeRoute(size)))
			c.serves(ingresses.port, "/p1", "big")
		},
	} {
		cost := func(size int) float64 {
			return testing.AllocsPerRun(1, func() { edit(newCluster(t, rule, ingresses.largeRoute(size)), size) })
		}
		if small, large := cost(40), cost(160); large > 6*small {
			t.Errorf("%s: four times the size takes %.0f allocations instead of %.0f", name, large, small)
		}
	}
}
