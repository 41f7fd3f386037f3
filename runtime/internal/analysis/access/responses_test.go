package access

import "testing"

func TestDiffComparesGuardsOfFixedResponses(t *testing.T) {
	t.Parallel()
	const (
		page     = "response: {status: 200, body: internal}, "
		notice   = "response: {status: 503, body: internal}, "
		login    = "jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://other'}}]}"
		noSecret = "basicAuth: {secretRef: {name: absent}}"
		lost     = "is no longer required"
	)
	route := func(name, prefix, fields string) string {
		return mapping(name, prefix, "") + guard("Mapping", name, fields)
	}
	info := func(fields string) string { return route("info", "/info", fields) }
	host := func(action string) string {
		return object(emissaryAPI, "Host", "a", "hostname: a.test, requestPolicy: {insecure: {action: "+action+"}}")
	}
	noBackend := object(gatewayAPI, "HTTPRoute", "r", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /info}}]}]")
	authService := object(emissaryAPI, "AuthService", "auth", "auth_service: other")
	cases := map[string]diffCase{
		"login removed": {"", info(page + login), info(page), true,
			"weakened: GET http://a.test/info (port 8080)\n    reaches a fixed response (status 200) through Mapping/app/info; JWT"},
		"HTTPRoute":           {noBackend, guard("HTTPRoute", "r", page+login), guard("HTTPRoute", "r", page), true, lost},
		"Ingress":             {ingressOf("i", "a.test", "/", "web"), guard("Ingress", "i", page+login), guard("Ingress", "i", page), true, lost},
		"AuthService removed": {info(page), authService, "", true, "through Mapping/app/info; authentication " + lost},
		"wider address list":  {"", info(page + office), info(page + "ipAllow: [192.0.0.0/8]"), true, "is no longer rejected"},
		"error with a body":   {"", info(notice + login), info(notice), true, lost},
		"also edited":         {"", info(notice + login), info(page), true, lost},
		"also renamed":        {"", info(page + login), route("new", "/info", page), true, lost},
		"also moved":          {"", info(page + login), route("info", "/new", page), true, lost},
		"replaces a backend":  {"", info(login), info(page), true, lost},
		"was closed":          {"", info(page + noSecret), info(page), true, "before, it got status 503"},
		"was redirected":      {info(page), host("Redirect"), host("Route"), true, "Mapping/app/info; before, it was redirected to HTTPS"},

		"login added":        {"", info(page), info(page + login), false, ""},
		"only edited":        {"", info(notice + login), info(page + login), false, ""},
		"only moved":         {"", info(page + login), route("info", "/new", page+login), false, ""},
		"new route":          {shop, "", info(page), false, ""},
		"first response":     {noBackend, "", guard("HTTPRoute", "r", page), false, ""},
		"bare error":         {"", info(page + login), info("response: {status: 404}"), false, ""},
		"falls to open page": {route("all", "/", "response: {status: 404, body: sorry}"), info(page + login), "", false, ""},
	}
	checkDiffs(t, false, cases)
	checkDiffs(t, true, cases)
}
