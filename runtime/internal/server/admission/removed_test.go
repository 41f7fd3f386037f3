package admission

import (
	"fmt"
	"strings"
	"testing"
)

var denyAdmin = routeRule(`deny contains "no" if startswith(input.origin.name, "admin")`)

func TestWarningsNameFallbacksOfRemovedRoutes(t *testing.T) {
	for _, api := range routeAPIs {
		admin := api.route("name: admin, namespace: shop", "/admin/")
		for name, x := range map[string]struct {
			objects []string
			want    string
		}{
			"nothing":          {nil, "would get status 404"},
			"another team":     {[]string{api.route("name: site, namespace: other", "/")}, " through " + api.kind + "/other/site"},
			"the same backend": {[]string{api.route("name: site, namespace: shop", "/")}, " through " + api.kind + "/shop/site"},
			"closed":           {[]string{api.route("name: site, namespace: shop", "/"), api.guard("admin")}, "would get status 503"},
		} {
			t.Run(api.kind+"/"+name, func(t *testing.T) {
				c := newCluster(t, append(x.objects, admin)...)
				c.serves(api.port, "/admin/", "admin")
				_, text := c.review(denyAdmin, "")
				line, _, _ := strings.Cut(text, "\n")
				if !strings.HasPrefix(line, "removes a route of "+api.kind+"/shop/admin: GET http://shop.test/admin") || !strings.HasSuffix(line, x.want) || strings.Count(text, "removes a route") != 1 {
					t.Errorf("got %q, want one removed route with %q", text, x.want)
				}
				t.Log(line)
				if _, text := c.review(strings.Replace(denyAdmin, "rego:", "onDeny: keepLastGood, rego:", 1), ""); strings.Contains(text, "removes a route") {
					t.Errorf("with keepLastGood: %q", text)
				}
				if _, text := c.review(strings.Replace(admin, "name: web", "name: next", 1), admin); api == ingresses && strings.Contains(text, "removes a route") {
					t.Errorf("with another backend: %q", text)
				}
			})
		}
	}
}

func TestOneWarningCountsTheRemovedRoutesOfTheAuthors(t *testing.T) {
	t.Parallel()
	for _, api := range routeAPIs {
		var objects []string
		for _, name := range []string{"admin-a", "admin-b", "admin-c"} {
			objects = append(objects, api.route("name: "+name+", namespace: shop", "/"+strings.ReplaceAll(name, "-", "")+"/"))
		}
		_, text := newCluster(t, objects...).review(denyAdmin, "")
		want := fmt.Sprintf("removes 3 routes of %[1]s/shop/admin-a, %[1]s/shop/admin-b, %[1]s/shop/admin-c; for example, ", api.kind)
		if !strings.Contains(text, want) || strings.Count(text, "removes ") != 1 {
			t.Errorf("%s: got %q", api.kind, text)
		}
	}
}

func TestWrongBackendPortIsNotARemovedRoute(t *testing.T) {
	t.Parallel()
	for _, api := range routeAPIs {
		stored := api.route("name: a, namespace: shop", "/docs/")
		edited := strings.NewReplacer("port: 80", "port: 81", "number: 80", "number: 81", "service: web}", "service: 'web:81'}").Replace(stored)
		_, text := newCluster(t, stored).review(edited, stored)
		failsAtOnce := api == httpRoutes || api == grpcRoutes
		if strings.Contains(text, "removes a route") || failsAtOnce && !strings.Contains(text, "breaks the backend reference of "+api.kind+"/shop/a") {
			t.Errorf("%s: got %q", api.kind, text)
		}
	}
	stored := httpRoutes.route("name: a, namespace: shop", "/docs/")
	if _, text := newCluster(t, stored).review(httpRoutes.route("name: a, namespace: shop", "/new/"), stored); !strings.Contains(text, "removes a route") {
		t.Errorf("with another path: %q", text)
	}
}

func TestNewRateLimitIsNotAChangedPath(t *testing.T) {
	t.Parallel()
	for _, api := range routeAPIs {
		limit := strings.Replace(api.guard("a"), "basicAuth: {secretRef: {name: users}}", "localRateLimit: {requests: 1, unit: Hour}", 1)
		_, text := newCluster(t, api.route("name: a, namespace: shop", "/docs/")).review(limit, "")
		if strings.Count(text, " changes ") != 1 || !strings.Contains(text, " changes the settings for ") {
			t.Errorf("%s: got %q", api.kind, text)
		}
	}
}

func TestWarningsAboutRoutesThatAPolicyKeeps(t *testing.T) {
	byAdmission := policyWith(fmt.Sprintf("rego: %q", "package chancery.admission.rule\ndeny contains \"no\" if startswith(input.object.metadata.name, \"admin\")"))
	for _, api := range routeAPIs {
		for _, remove := range []string{denyAdmin, byAdmission} {
			keep := strings.Replace(remove, "rego:", "onDeny: keepLastGood, rego:", 1)
			c := newCluster(t, api.route("name: admin, namespace: shop", "/admin/"))
			c.serves(api.port, "/admin/", "admin")
			c.store(keep, api.route("name: admin-late, namespace: shop", "/late/"))
			c.serves(api.port, "/admin/", "admin")
			c.serves(api.port, "/late/", "404")
			if _, text := c.review(remove, keep); strings.Count(text, "removes a route") != 1 || !strings.Contains(text, "removes a route of "+api.kind+"/shop/admin:") {
				t.Errorf("%s: got %q, want only the served route", api.kind, text)
			}
		}
	}
}

func TestWarningsAboutRemovedTCPRoutes(t *testing.T) {
	for _, route := range []string{
		`{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: admin, namespace: shop}, spec: {port: 9000, service: "web:80"}}`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: admin, namespace: shop}, spec: {parentRefs: [{name: g, namespace: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}}`,
	} {
		if _, text := newCluster(t, route).review(denyAdmin, ""); strings.Count(text, "removes a route") != 1 || !strings.Contains(text, "/shop/admin: TCP connection (port ") {
			t.Errorf("got %q", text)
		}
	}
}

func TestWarningsAreBoundedWithManyHosts(t *testing.T) {
	var objects []string
	for i := range 1000 {
		objects = append(objects, strings.Replace(httpRoutes.route(fmt.Sprintf("name: admin-%d, namespace: shop", i), "/admin/"), "shop.test", fmt.Sprintf("h%d.test", i), 1))
	}
	_, text := newCluster(t, objects...).review(denyAdmin, "")
	if n := strings.Count(text, "removes 100 routes of "); n != 1 || len(text) > 4096 || !strings.Contains(text, "may remove more routes") || !strings.Contains(text, " more warnings") {
		t.Errorf("got %d warnings about removed routes in %d bytes: %s", n, len(text), text)
	}
}

func TestPolicyThatRemovesRoutesIsAdvisedToReport(t *testing.T) {
	t.Parallel()
	with := func(spec string) string { return strings.Replace(denyAdmin, "rego:", spec+", rego:", 1) }
	for name, c := range map[string]struct {
		route, policy, old string
		advised            bool
	}{
		"a new policy":          {"admin", denyAdmin, "", true},
		"from report to remove": {"admin", denyAdmin, with("onDeny: report"), true},
		"no violation":          {"site", denyAdmin, "", false},
		"report":                {"admin", with("onDeny: report"), "", false},
		"keepLastGood":          {"admin", with("onDeny: keepLastGood"), "", false},
		"removed already":       {"admin", with("priority: 1"), denyAdmin, false},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t, httpRoutes.route("name: "+c.route+", namespace: shop", "/admin"))
			if c.old != "" {
				cluster.store(c.old)
			}
			cluster.denials() // The gateway serves the route.
			allowed, text := cluster.review(c.policy, c.old)
			if !allowed || strings.Contains(text, "set onDeny: report") != c.advised || strings.Contains(text, "segments") {
				t.Errorf("allowed is %t with %q", allowed, text)
			}
		})
	}
}

func TestDeletedExceptionGivesOneWarningForItsRoute(t *testing.T) {
	t.Parallel()
	const exception = `{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: e, namespace: edge},
		spec: {policy: rule, target: {kind: HTTPRoute, namespace: shop, name: admin}, owner: a, reason: b, expires: "2999-01-01T00:00:00Z"}}`
	c := newCluster(t, httpRoutes.route("name: admin, namespace: shop", "/admin"), denyAdmin, exception)
	c.serves(httpRoutes.port, "/admin", "admin")
	r := c.reviewer.validate(t.Context(), &admissionRequest{Operation: "DELETE", OldObject: c.json(exception)})
	if len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "would get status 404") || !strings.Contains(r.Warnings[0], "(policy rule") {
		t.Errorf("got %q, want the removal with its cause", r.Warnings)
	}
}
