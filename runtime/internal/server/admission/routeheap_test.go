package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/snapshot"
)

func heapTenant(mib int) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop},
		spec: {owner: o, namespaces: [shop], hosts: [shop.test, b.test], maxRouteHeapMiB: %d}}`, mib)
}

// originsPolicy gives the route "big" wildcard origins. With 16 paths, 20 of them fit into 1 MiB, and 50 do not.
func originsPolicy(origins int, more string) string {
	cors := "cors: {allowOrigins: [" + numbered(origins, "'https://*.customer%d.example.net'") + "]}"
	return strings.NewReplacer("basicAuth: {secretRef: {name: users}}", cors+more, "name: big, namespace", "name: origins, namespace").
		Replace(httpRoutes.guard("big"))
}

const selectingService = `{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {a: b}, ports: [{port: 80}]}}`

func TestWebhookRejectsEditsThatRaiseTheExcessOfHeap(t *testing.T) {
	t.Parallel()
	const guard = ", ipAllow: [10.0.0.0/8]"
	const reason = "HTTPRoute/shop/big would respond with 503, and needs the most for spec.cors of RoutePolicy/shop/origins"
	big, home := httpRoutes.largeRoute(16), httpRoutes.route("name: home, namespace: shop", "/")
	light, heavy := originsPolicy(20, ""), originsPolicy(100, "")
	for name, c := range map[string]struct {
		stored     []string
		edit, old  string
		isAdmitted bool
		text       string
	}{
		"within the limit":         {stored: []string{big}, edit: light, isAdmitted: true},
		"new policy":               {stored: []string{big}, edit: heavy, text: reason},
		"longer list":              {stored: []string{big, light}, edit: heavy, old: light, text: reason},
		"new route":                {stored: []string{heavy}, edit: big, text: reason},
		"same object stays closed": {stored: []string{big, heavy}, edit: originsPolicy(101, ""), old: heavy, text: reason},
		"shorter list":             {stored: []string{big, heavy}, edit: originsPolicy(80, ""), old: heavy, isAdmitted: true, text: "CH-TENANT-020"},
		"fewer heavy paths":        {stored: []string{big, heavy}, edit: httpRoutes.largeRoute(15), old: big, isAdmitted: true, text: "CH-TENANT-020"},
		"light route":              {stored: []string{big, heavy}, edit: httpRoutes.route("name: new, namespace: shop", "/new"), isAdmitted: true},
		"new guard":                {stored: []string{big}, edit: originsPolicy(100, guard), isAdmitted: true, text: reason},
		"added guard":              {stored: []string{big, light}, edit: originsPolicy(100, guard), old: light, isAdmitted: true, text: reason},
		"list beside a guard":      {stored: []string{big, originsPolicy(20, guard)}, edit: originsPolicy(100, guard), old: originsPolicy(20, guard), text: reason},
		"lost allowance": {stored: []string{big, heavy, strings.Replace(httpRoutes.largeRoute(9), "name: big", "name: light", 1)},
			edit: strings.Replace(httpRoutes.largeRoute(2), "name: big", "name: light", 1),
			old:  strings.Replace(httpRoutes.largeRoute(9), "name: big", "name: light", 1), text: reason},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newCluster(t, append(c.stored, heapTenant(1), selectingService, home)...)
			cluster.expect(c.edit, c.old, c.isAdmitted, c.text)
		})
	}
}

func TestWebhookCountsListenersThatWaitForTheirSecrets(t *testing.T) {
	t.Parallel()
	const reason = "once the missing Secrets of the tenant's listeners exist"
	tenant := strings.Replace(heapTenant(1), "b.test]", "'*.shop.test'], ports: [8443]", 1)
	gateway := `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: tls, namespace: edge}, spec: {gatewayClassName: c,
		allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8083, protocol: HTTP}]}}`
	set := func(listeners int) string {
		return `{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: set, namespace: shop},
		spec: {parentRef: {name: tls, namespace: edge}, listeners: [` + numbered(listeners,
			"{name: l%[1]d, port: 8443, protocol: HTTPS, hostname: h%[1]d.shop.test, tls: {certificateRefs: [{name: cert%[1]d}]}}") + "]}}"
	}
	// Each listener needs about 0.35 MiB for this route.
	route := strings.NewReplacer("{name: g, namespace: edge}", "{kind: ListenerSet, name: set}", "[shop.test, b.test]", "['*.shop.test']").
		Replace(httpRoutes.largeRoute(16))
	for name, c := range map[string]struct {
		stored     []string
		edit, old  string
		isAdmitted bool
	}{
		"listener within the limit": {stored: []string{set(2), route}, edit: set(3), old: set(2), isAdmitted: true},
		"listener above the limit":  {stored: []string{set(3), route}, edit: set(4), old: set(3)},
		"route after its listeners": {stored: []string{set(4)}, edit: route},
		"fewer listeners":           {stored: []string{set(6), route}, edit: set(5), old: set(6), isAdmitted: true},
		"light route":               {stored: []string{set(6), route}, edit: httpRoutes.route("name: new, namespace: shop", "/new"), isAdmitted: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newCluster(t, append(c.stored, tenant, gateway, selectingService, originsPolicy(10, ""))...)
			isAdmitted, text := cluster.review(c.edit, c.old)
			if isAdmitted != c.isAdmitted || strings.Contains(text, reason) == c.isAdmitted {
				t.Errorf("admitted is %t with %q", isAdmitted, text)
			}
		})
	}
	t.Run("earlier reviews do not count", func(t *testing.T) {
		t.Parallel()
		cluster := newCluster(t, set(2), route, tenant, gateway, selectingService, originsPolicy(10, ""))
		cluster.expect(set(4), set(2), false, reason)
		cluster.expect(set(3), set(2), true, "")
		cluster.expect(set(4), set(2), false, reason)
		cluster.store(strings.Replace(tenant, "maxRouteHeapMiB: 1", "maxRouteHeapMiB: 2", 1))
		cluster.expect(set(4), set(2), true, "")
	})
}

func TestBrakeCoversALowerHeapLimit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, heapTenant(8), selectingService, httpRoutes.largeRoute(16), originsPolicy(100, ""))
	c.reviewer.config().Settings.MaxWithdrawnPercent = new(10)
	c.reviewer.Brake = brake.New(c.reviewer.config)
	c.expect(heapTenant(4), heapTenant(8), true, "")
	c.expect(heapTenant(1), heapTenant(8), false, "CH-RUN-030")
}

func TestRejectedEditAboveTheHeapLimitKeepsItsPreviousVersion(t *testing.T) {
	t.Parallel()
	home := httpRoutes.route("name: home, namespace: shop", "/")
	c := newCluster(t, heapTenant(1), selectingService, home, httpRoutes.largeRoute(4), originsPolicy(100, ""))
	c.serves(httpRoutes.port, "/p0", "big")
	c.store(strings.Replace(httpRoutes.largeRoute(16), "{path: {value: /p15}}", "{path: {type: RegularExpression, value: '/('}}", 1))
	c.serves(httpRoutes.port, "/p0", "big")

	t.Log("A valid version above the limit is closed.")
	c.store(httpRoutes.largeRoute(16))
	c.serves(httpRoutes.port, "/p0", "503")
	c.serves(httpRoutes.port, "/other", "home")
}

func TestDeletingARouteAboveTheHeapLimitLosesItsGuardsTarget(t *testing.T) {
	t.Parallel()
	big := httpRoutes.largeRoute(16)
	c := newCluster(t, heapTenant(1), selectingService, httpRoutes.route("name: home, namespace: shop", "/"), big,
		originsPolicy(100, ", ipAllow: [10.0.0.0/8]"))
	c.serves(httpRoutes.port, "/p0", "503")
	route, _ := decodeRequest(c.json(big))
	c.objects = c.objects.Derive(nil, []snapshot.Ref{route.Ref}, nil)
	c.serves(httpRoutes.port, "/p0", "503")
	c.serves(httpRoutes.port, "/other", "home")
}
