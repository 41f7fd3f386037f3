package admission

import (
	"strings"
	"testing"
)

const requireAuth = `library: require_auth, match: {namespaces: [shop]}, parameters: {allowed: [/public], denyRootRewrite: []}`

func TestRouteBeforeItsRoutePolicy(t *testing.T) {
	for _, api := range routeAPIs {
		for name, x := range map[string]struct {
			others []string
			// meanwhile answers the route's requests until its RoutePolicy arrives, and rest those of other paths.
			meanwhile, rest string
		}{
			"alone":                     {nil, "404", "404"},
			"another team's open route": {[]string{api.route("name: site, namespace: other", "/")}, "503", "site"},
			"its own open route":        {[]string{api.route("name: site, namespace: shop, labels: {public: 'yes'}", "/")}, "503", "site"},
			"an authenticated route":    {[]string{api.route("name: site, namespace: shop", "/"), api.guard("site")}, "site", "site"},
		} {
			t.Run(api.kind+"/"+name, func(t *testing.T) {
				c := newCluster(t, x.others...)
				c.store(routeRule(`deny contains "needs authentication" if {
	input.origin.namespace == "shop"
	not input.origin.labels.public
	not input.route.auth.required
}`))
				c.serves(api.port, "/admin/x", x.rest)
				route := api.route("name: admin, namespace: shop", "/admin/")
				c.expect(route, "", true, "not served until a RoutePolicy")
				c.store(route)
				c.serves(api.port, "/admin/x", x.meanwhile)
				c.serves(api.port, "/rest/x", x.rest)
				c.expect(api.route("name: admin, namespace: shop", "/moved/"), route, true, "not served until a RoutePolicy")

				c.expect(api.guard("admin"), "", true, "")
				c.store(api.guard("admin"))
				c.serves(api.port, "/admin/x", "admin")
				c.serves(api.port, "/rest/x", x.rest)
			})
		}
	}
}

func TestUpdateThatStopsAServedRoute(t *testing.T) {
	for _, api := range routeAPIs {
		old := api.route("name: r, namespace: shop", "/public/")
		c := newCluster(t, policyWith(requireAuth), old)
		c.serves(api.port, "/public/x", "r")
		c.expect(api.route("name: r, namespace: shop", "/admin/"), old, false, "would stop a served route")
	}
}

func TestRouteWithItsOwnErrorClosesNothing(t *testing.T) {
	c := newCluster(t, mappings.route("name: site, namespace: other", "/"), mappings.route("name: admin, namespace: shop", "/admin/"), policyWith(requireAuth),
		strings.Replace(routeRule(`deny contains "reserved path" if input.route.match.path == "/admin/"`), "name: rule", "name: second", 1))
	c.serves(mappings.port, "/admin/x", "site")
}

func TestRouteThatLacksASettingClosesNothing(t *testing.T) {
	c := newCluster(t, mappings.route("name: site, namespace: other", "/"), mappings.route("name: admin, namespace: shop", "/admin/"),
		policyWith(`library: timeouts_bounded, match: {namespaces: [shop]}`))
	c.serves(mappings.port, "/admin/x", "site")
}

func TestWhichDenialsAnotherObjectCanFix(t *testing.T) {
	const metadata = "name: r, namespace: shop"
	plain, httpRoute := mappings.route(metadata, "/r/"), httpRoutes.route(metadata, "/r/")
	with := func(fields string) string { return strings.Replace(plain, "service: web", "service: web, "+fields, 1) }
	deny := func(body string) string { return routeRule("deny contains \"no\" if {\n" + body + "\n}") }
	const tcpRoute = `{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: r, namespace: shop}, spec: {port: 9000, service: "web:80"}}`
	for name, x := range map[string]struct {
		policy, route string
		stored        bool
	}{
		"require_auth":               {policyWith(requireAuth), plain, true},
		"require_auth, bypass":       {policyWith(requireAuth), with("bypass_auth: true"), false},
		"require_auth, TCP":          {policyWith(requireAuth), tcpRoute, false},
		"not enforced when served":   {policyWith(requireAuth + ", points: [webhook]"), plain, false},
		"keepLastGood":               {policyWith(requireAuth + ", onDeny: keepLastGood"), plain, true},
		"no_bypass_auth":             {policyWith("library: no_bypass_auth"), with("bypass_auth: true"), false},
		"rate_limit_labels":          {policyWith("library: rate_limit_labels"), httpRoute, true},
		"no timeout":                 {policyWith("library: timeouts_bounded"), httpRoute, true},
		"own timeout":                {policyWith("library: timeouts_bounded"), with("timeout_ms: 90000"), false},
		"own timeout of a rule":      {policyWith("library: timeouts_bounded"), strings.Replace(httpRoute, "backendRefs", "timeouts: {request: 90s}, backendRefs", 1), false},
		"own idle timeout":           {policyWith("library: timeouts_bounded"), with("idle_timeout_ms: 90000"), false},
		"own retries":                {policyWith("library: retries_bounded"), with("retry_policy: {retry_on: 5xx, num_retries: 9}"), false},
		"BackendTLSPolicy":           {policyWith("library: no_plaintext_upstream"), httpRoute, true},
		"backend.tls":                {policyWith("library: no_plaintext_upstream"), plain, true},
		"own upstream scheme":        {deny("not input.route.backends[0].tls_verified"), strings.Replace(plain, "service: web", "service: 'https://web'", 1), false},
		"a header":                   {deny("count(input.route.header_changes) == 0"), httpRoute, true},
		"a further header":           {deny(`not "x-b" in {c.name | some c in input.route.header_changes}`), with("add_request_headers: {x-a: {value: a}}"), true},
		"own header":                 {deny(`input.route.header_changes[_].name == "x-a"`), with("add_request_headers: {x-a: {value: a}}"), false},
		"own header, library":        {policyWith("library: header_safety"), with("add_request_headers: {x-request-id: {value: a}}"), false},
		"a rewrite":                  {deny("not input.route.rewrite.pattern"), plain, true},
		"own rewrite":                {deny("not input.route.rewrite.pattern"), with("rewrite: /own/"), false},
		"an upgrade":                 {deny("count(input.route.upgrades) == 0"), plain, true},
		"a health check":             {deny("some b in input.route.backends\nnot b.health_check"), httpRoute, true},
		"own connect timeout":        {deny("input.route.connect_timeout_ms > 1000"), with("connect_timeout_ms: 2000"), false},
		"own backend":                {deny(`input.route.backends[_].service == "web"`), httpRoute, false},
		"own host":                   {deny(`"shop.test" in input.route.hosts`), plain, false},
		"own host, by an alias":      {deny("r := input.route\n\"shop.test\" in r.hosts"), plain, false},
		"own bypass":                 {deny(`input.route.auth.bypassed`), with("bypass_auth: true"), false},
		"own timeout, no path":       {deny(`input.route.timeout_ms > 1000`), with("timeout_ms: 2000"), false},
		"default timeout":            {deny(`input.route.timeout_ms > 1000`), plain, true},
		"a guard for a host":         {deny("count(input.route.ip_rules.allow) == 0\n\"shop.test\" in input.route.hosts"), plain, true},
		"a guard, by an alias":       {deny("a := input.route.auth\nnot \"jwt\" in a.methods"), httpRoute, true},
		"a guard, by object.get":     {deny(`not object.get(input, ["route", "auth", "required"], false)`), plain, true},
		"a guard, by an import":      {routeRule("import input.route\ndeny contains \"no\" if not route.auth.client_certificate"), plain, true},
		"an issuer, by a function":   {routeRule("deny contains \"no\" if not trusts(input.route)\ntrusts(r) if r.guards[_].providers[_].issuer == \"https://id.test\""), plain, true},
		"clear text":                 {deny(`input.route.cleartext`), plain, true},
		"own choice of a listener":   {deny(`input.route.cleartext`), httpRoute, false},
		"a Wasm module's filter":     {deny("false"), strings.Replace(httpRoute, "backendRefs", "filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: X, name: x}}], backendRefs", 1), true},
		"a Wasm module's annotation": {deny("false"), ingresses.route(metadata+`, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://auth"}`, "/r/"), true},
	} {
		t.Run(name, func(t *testing.T) {
			part := "[CH-POLICY-"
			if x.stored {
				part = "not served until"
			}
			c := newCluster(t)
			c.expect(x.policy, "", true, "")
			c.store(x.policy)
			c.expect(x.route, "", x.stored, part)
		})
	}
}
