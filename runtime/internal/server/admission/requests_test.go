package admission

import (
	"fmt"
	"strings"
	"testing"
)

func tenantWith(name, grant string) string {
	const format = "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: o, namespaces: [%[1]s], %s}}"
	return fmt.Sprintf(format, name, grant)
}

func (c *cluster) dryRun(document string) []string {
	_, text := c.send(&admissionRequest{UID: "u", Operation: "CREATE", Object: c.json(document), DryRun: true})
	return strings.Split(text, "\n")
}

func TestNewTenantIsWarnedOnlyAboutRequestsThatStop(t *testing.T) {
	t.Parallel()
	for _, api := range routeAPIs {
		for path, stops := range map[string]bool{"/": false, "/cart/": true} {
			t.Run(api.kind+path, func(t *testing.T) {
				t.Parallel()
				wide := strings.Replace(api.route("name: wide, namespace: other", "/"), "shop.test", "'*.test'", 1)
				c := newCluster(t, wide, api.route("name: a, namespace: shop", path))
				for i := range 24 {
					c.store(tenantWith(fmt.Sprint("t", i), fmt.Sprintf("hosts: [t%d.test]", i)))
				}
				lines := c.dryRun(tenantWith("shop", "hosts: [shop.test]"))
				want := []string{"Tenant/shop: would add 0, change 0 and remove 0 routes"}
				if stops && api != ingresses { // A wildcard Ingress never has the host of another namespace.
					want = []string{"removes a route of " + api.kind + "/other/wide: GET http://shop.test/", "Tenant/shop: would add 0, change 1 and"}
				}
				if len(lines) != len(want) || !strings.HasPrefix(lines[0], want[0]) || !strings.HasPrefix(lines[len(want)-1], want[len(want)-1]) {
					t.Errorf("got %q, want %q", lines, want)
				}
			})
		}
	}
}

func TestGrantOfAPathKeepsTheRegularExpressionsBelowIt(t *testing.T) {
	t.Parallel()
	for pattern, stops := range map[string]bool{"/cart/[0-9]+": false, "/(cart|pay)/[0-9]+": true} {
		route := strings.Replace(httpRoutes.route("name: a, namespace: shop", "'"+pattern+"'"), "PathPrefix", "RegularExpression", 1)
		_, text := newCluster(t, route).review(tenantWith("shop", "paths: [{host: shop.test, prefix: /cart}]"), "")
		if strings.Contains(text, "removes") != stops || stops && !strings.Contains(text, "GET http://shop.test/pay/") {
			t.Errorf("%s: got %q", pattern, text)
		}
	}
}

func TestExceptionOfAPathIsWarnedAboutThatPath(t *testing.T) {
	t.Parallel()
	// The long path becomes several conditions, and the short one a single regular expression.
	for _, path := range []string{"/a", "/music/store/new"} {
		old := tenantWith("shop", "hosts: [shop.test]")
		edited := tenantWith("shop", "hosts: [shop.test], except: [shop.test"+path+"]")
		c := newCluster(t, old, httpRoutes.route("name: a, namespace: shop", "/"))
		if _, text := c.review(edited, old); !strings.HasPrefix(text, "removes a route of HTTPRoute/shop/a: GET http://shop.test"+path) {
			t.Errorf("%s: got %q", path, text)
		}
		c.store(edited)
		if _, text := c.review(old, edited); strings.Contains(text, "removes") {
			t.Errorf("%s: the end of the exception gets %q", path, text)
		}
		c.store(httpRoutes.route("name: b, namespace: shop", "/"+strings.Split(path, "/")[1]+"x"))
		if _, text := c.review(strings.Replace(edited, "]}}", ", shop.test/other/long/path]}}", 1), edited); !strings.Contains(text, "shop.test/other/long/path") {
			t.Errorf("%s: a second exception gets %q", path, text)
		}
	}
}

func TestWarningAboutFailingRequestsComesFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, httpRoutes.route("name: admin-a, namespace: shop", "/a/1"), httpRoutes.route("name: admin-b, namespace: shop", "/b"),
		httpRoutes.route("name: site, namespace: shop", "/a"))
	lines := c.dryRun(denyAdmin)
	if len(lines) < 2 || !strings.HasSuffix(lines[0], "GET http://shop.test/b (port 8081) would get status 404") ||
		!strings.HasSuffix(lines[1], " through HTTPRoute/shop/site") {
		t.Errorf("got %q", lines)
	}
}

func TestWarningHidesTheValuesOfAMatch(t *testing.T) {
	t.Parallel()
	stored := strings.Replace(mappings.route("name: a, namespace: other", "/a/b/"), "service:", "headers: {x-key: sesame}, service:", 1)
	_, text := newCluster(t, stored).review(strings.Replace(mappings.route("name: b, namespace: shop", "/a/"), "service:", "precedence: 9, service:", 1), "")
	const want = `shadows prefix /a/b/, header x-key = "(hidden)" on shop.test of Mapping/other/a; ` +
		`for example, GET http://shop.test/a/b/ -H 'x-key: (hidden)' (port 8080)`
	if !strings.Contains(text, want) || strings.Contains(text, "sesame") {
		t.Errorf("got %q", text)
	}
}

func TestDeletionIsWarnedOnlyAboutOtherRoutes(t *testing.T) {
	t.Parallel()
	own := httpRoutes.route("name: a, namespace: shop", "/a")
	c := newCluster(t, own)
	if _, text := c.send(&admissionRequest{UID: "u", Operation: "DELETE", OldObject: c.json(own)}); text != "" {
		t.Errorf("got %q", text)
	}
}
