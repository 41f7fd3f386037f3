package access

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const toWeb = "backendRefs: [{name: web, port: 80}]"

// routeWith returns an HTTPRoute with one rule for a host and a path prefix.
func routeWith(name, address, fields string) string {
	host, path, _ := strings.Cut(address, "/")
	return object(gatewayAPI, "HTTPRoute", name,
		fmt.Sprintf("parentRefs: [{name: edge}], hostnames: [%s], rules: [{matches: [{path: {value: /%s}}], %s}]", host, path, fields))
}

func officeRoute(name, address, service string) string {
	return routeWith(name, address, "backendRefs: [{name: "+service+", port: 80}]") + guard("HTTPRoute", name, office)
}

func TestDiffReportsAMirrorToAGuardedBackend(t *testing.T) {
	t.Parallel()
	mirrored := func(address, fields string) string {
		return routeWith("site", address, "filters: [{type: RequestMirror, requestMirror: {backendRef: {name: other, port: 80}"+fields+"}}], "+toWeb)
	}
	site, cart := routeWith("site", "a.test/", toWeb), routeWith("site", "a.test/cart", toWeb)
	admin := officeRoute("admin", "b.test/admin", "other")
	partlyOpen := admin + routeWith("open", "b.test/", "backendRefs: [{name: other, port: 80}]")
	guardedMapping := mapping("site", "/", "") + mapping("admin", "/", "hostname: b.test, service: other") + guard("Mapping", "admin", office)
	const copied = "app/other/80 gets a copy from a mirror, and is guarded on HTTPRoute/app/admin"
	checkDiffs(t, true, map[string]diffCase{
		"guarded backend":        {admin, cart, mirrored("a.test/cart", ""), true, "may widen: GET http://a.test/cart "},
		"guarded path":           {partlyOpen, site, mirrored("a.test/", ""), true, copied},
		"guard that is new too":  {"", site, mirrored("a.test/", "") + admin, true, copied},
		"first share":            {admin, mirrored("a.test/", ", percent: 0"), mirrored("a.test/", ", percent: 1"), true, copied},
		"new path":               {admin + routeWith("home", "a.test/", toWeb), "", mirrored("a.test/cart", ""), true, copied},
		"shadow Mapping":         {guardedMapping, "", mapping("copy", "/", "service: other, shadow: true"), true, "caused by Mapping/app/copy"},
		"open path":              {partlyOpen, cart, mirrored("a.test/cart", ""), false, ""},
		"backend without routes": {"", site, mirrored("a.test/", ""), false, ""},
		"same guard":             {admin + guard("HTTPRoute", "site", office), site, mirrored("a.test/", ""), false, ""},
		"larger share":           {admin, mirrored("a.test/", ", percent: 1"), mirrored("a.test/", ""), false, ""},
		"removed mirror":         {admin, mirrored("a.test/", ""), site, false, ""},
	})
}

func TestDiffReportsAHostRewriteToAGuardedBackend(t *testing.T) {
	t.Parallel()
	rewritten := func(host string) string {
		return routeWith("site", "a.test/", "filters: [{type: URLRewrite, urlRewrite: {hostname: "+host+"}}], "+toWeb)
	}
	rewrittenAt := func(path string) string {
		return routeWith("site", "a.test"+path, "filters: [{type: URLRewrite, urlRewrite: {hostname: b.test}}], "+toWeb)
	}
	site, admin := routeWith("site", "a.test/", toWeb), officeRoute("admin", "b.test/", "web")
	partlyOpen := officeRoute("admin", "b.test/admin", "web") + routeWith("home", "c.test/home", toWeb)
	guardedMapping := mapping("admin", "/", "hostname: b.test") + guard("Mapping", "admin", office)
	limited := routeWith("api", "b.test/", toWeb) + guard("HTTPRoute", "api", "localRateLimit: {requests: 1, unit: Second}")
	const sent = "app/web/80 gets the Host b.test, and is guarded on HTTPRoute/app/admin"
	checkDiffs(t, true, map[string]diffCase{
		"new rewrite":           {admin, site, rewritten("b.test"), true, "may widen: GET http://a.test/ "},
		"other host":            {admin, rewritten("c.test"), rewritten("b.test"), true, sent},
		"replaces guarded host": {"", site + admin, rewritten("b.test"), true, sent},
		"Mapping":               {guardedMapping, mapping("m", "/", ""), mapping("m", "/", "auto_host_rewrite: true"), true, "its own name as Host"},
		"guarded path":          {officeRoute("admin", "b.test/admin", "web"), site, rewritten("b.test"), true, "may widen: GET http://a.test/admin"},
		"its own guarded path":  {officeRoute("admin", "a.test/admin", "web"), site, rewritten("b.test"), false, ""},
		"another letter case":   {partlyOpen, routeWith("site", "a.test/Admin", toWeb), rewrittenAt("/Admin"), true, sent},
		"an open path":          {partlyOpen, routeWith("site", "a.test/Administrators", toWeb), rewrittenAt("/Administrators"), false, ""},
		"that and another host": {officeRoute("own", "a.test/admin", "web") + admin, site, rewritten("b.test"), true, sent},
		"another backend":       {officeRoute("admin", "b.test/", "other"), site, rewritten("b.test"), false, ""},
		"same guard":            {admin + guard("HTTPRoute", "site", office), site, rewritten("b.test"), false, ""},
		"only a rate limit":     {limited, site, rewritten("b.test"), false, ""},
		"removed rewrite":       {admin, rewritten("b.test"), site, false, ""},
		"other edit":            {admin + rewritten("b.test"), "", guard("HTTPRoute", "site", "timeouts: {request: 5s}"), false, ""},
	})
}

func TestDiffReportsAClientHeaderThatIsNoLongerDropped(t *testing.T) {
	t.Parallel()
	filter := func(change string) string {
		return "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {" + change + "}}]"
	}
	with := func(change string) string { return routeWith("site", "a.test/", filter(change)+", "+toWeb) }
	split := func(fields string) string {
		return routeWith("site", "a.test/", "backendRefs: [{name: web, port: 80}, {name: other, port: 80, "+fields+"}]")
	}
	auth := func(names string) string {
		return mapping("m", "/", "") + object(emissaryAPI, "AuthService", "auth", "auth_service: other, allowed_authorization_headers: ["+names+"]")
	}
	const removal, lost = "remove: [X-Role]", "no longer removes or overwrites the client's request header x-role"
	site := routeWith("site", "a.test/", toWeb)
	login := func(name string) string {
		return guard("HTTPRoute", name, "jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://other'}, "+
			"claimsToHeaders: [{claim: role, header: x-role}]}]}")
	}
	checkDiffs(t, true, map[string]diffCase{
		"filter":                   {"", with(removal), site, true, "may widen: GET http://a.test/ "},
		"set becomes add":          {"", with("set: [{name: x-role, value: a}]"), with("add: [{name: x-role, value: a}]"), true, lost},
		"filter of a backend":      {"", split(filter(removal)), split(""), true, lost},
		"Mapping":                  {"", mapping("m", "/", "remove_request_headers: [x-role]"), mapping("m", "/", ""), true, lost},
		"new path without it":      {with(removal), "", routeWith("new", "a.test/new", toWeb), true, lost},
		"reserved for a login":     {routeWith("site", "a.test/shop", toWeb), routeWith("admin", "a.test/admin", toWeb) + login("admin"), "", true, lost},
		"AuthService":              {"", auth("x-role, x-user"), auth("x-user"), true, "request header x-role"},
		"further name of the same": {"", auth("x-user"), auth("x-role, x-user"), false, ""},
		"moves to a policy":        {"", with(removal), site + guard("HTTPRoute", "site", "requestHeaders: {remove: [x-role]}"), false, ""},
		"a login sets it":          {"", with(removal), site + login("site"), false, ""},
		"removal becomes set":      {"", with(removal), with("set: [{name: x-role, value: a}]"), false, ""},
		"no protection":            {"", with("remove: [Range, Accept-Encoding, If-None-Match, Cache-Control]"), site, false, ""},
		"new guarded path":         {with("remove: [Range]"), "", officeRoute("admin", "a.test/admin", "web"), false, ""},
		"added value":              {"", with("add: [{name: x-role, value: a}]"), site, false, ""},
		"the listener removes it":  {"", with("remove: [x-real-ip]"), site, false, ""},
		"Envoy overwrites it":      {"", with("set: [{name: X-Forwarded-Proto, value: https}]"), site, false, ""},
		"removed with its backend": {"", split(filter(removal)), site, false, ""},
	})
}

func TestDiffReportsANewCAOfAGuardsServer(t *testing.T) {
	t.Parallel()
	first, _ := testenv.Certificate{}.Issue()
	second, _ := testenv.Certificate{}.Issue()
	ca := func(bundle ...[]byte) string {
		text := ""
		for _, certificate := range bundle {
			text += string(certificate)
		}
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, stringData: {ca.crt: %q}}\n", text)
	}
	guarded := func(fields string) string { return mapping("m", "/", "") + guard("Mapping", "m", fields) }
	keys := guarded("jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'https://id.test/keys', caSecretRef: {name: ca}}}]}")
	discovery := guarded("jwt: {providers: [{issuer: 'https://id.test', audiences: [a], caSecretRef: {name: ca}}]}")
	server := guarded("externalAuth: {http: {url: 'https://id.test', caSecretRef: {name: ca}}}")
	const want = "the guard's server id.test:443 may present a certificate that was not trusted before\n    caused by Secret/app/ca\n"
	checkDiffs(t, false, map[string]diffCase{
		"keys":        {keys, ca(first), ca(second), true, "may widen: GET http://a.test/ "},
		"discovery":   {discovery, ca(first), ca(first, second), true, want},
		"auth server": {server, ca(first), ca(second), true, want},
		"removed CA":  {keys, ca(first, second), ca(second), false, ""},
		"other order": {keys, ca(first, second), ca(second, first), false, ""},
		"unused CA":   {guarded(office), ca(first), ca(second), false, ""},
	})
}

func TestDiffReportsTheLostGuardOfARedirect(t *testing.T) {
	t.Parallel()
	redirect := func(name, address, to string) string {
		return routeWith(name, address, "filters: [{type: RequestRedirect, requestRedirect: {"+to+"}}]")
	}
	const inside = "hostname: inside.test"
	link, list := redirect("go", "a.test/go", inside), guard("HTTPRoute", "go", office)
	checkDiffs(t, true, map[string]diffCase{
		"removed guard":      {link, list, "", true, "may widen: GET http://a.test/go (port 8081)\n    reaches a redirect through HTTPRoute/app/go; client"},
		"wider list":         {link, list, guard("HTTPRoute", "go", "ipAllow: [192.0.0.0/8]"), true, "may widen: "},
		"renamed route":      {"", link + list, redirect("new", "a.test/go", inside), true, "may widen: "},
		"moved path":         {"", link + list, redirect("go", "a.test/new", inside), true, "may widen: "},
		"Mapping":            {mapping("m", "/", "host_redirect: true"), guard("Mapping", "m", office), "", true, "may widen: "},
		"new redirect":       {officeRoute("site", "a.test/", "web"), "", link, false, ""},
		"other target":       {list, link, redirect("go", "a.test/go", "hostname: b.test"), false, ""},
		"only to HTTPS":      {redirect("go", "a.test/", "scheme: https"), list, "", false, ""},
		"removed with guard": {redirect("rest", "a.test/", "hostname: b.test"), link + list, "", false, ""},
		"rate limit":         {link, guard("HTTPRoute", "go", "localRateLimit: {requests: 1, unit: Second}"), "", false, ""},
	})
}

func TestOnlyAPolicyMakesAProxyHeaderOfAnIngressCount(t *testing.T) {
	t.Parallel()
	site := ingressOf("i", "a.test", "/", "web")
	byModule := compile(t, site)
	for r := range ir.AllRoutes(byModule.Program.RouteConfigs) { // as the ingress-nginx module does
		if owner(r.Origins).Kind == "Ingress" {
			r.RequestHeaders = ir.HeaderChanges{Remove: []string{"proxy"}, Add: []ir.HeaderValue{{Name: "x-scheme", Value: "http"}}}
		}
	}
	testenv.Equal(t, "the module's headers", new(Comparer).Diff(byModule, compile(t, site), noTenant).Text(), "Access does not widen.\n")
	checkDiffs(t, false, map[string]diffCase{
		"policy": {site, guard("Ingress", "i", "requestHeaders: {remove: [proxy]}"), "", true, "request header proxy"},
	})
}
