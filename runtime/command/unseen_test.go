package command

import (
	"strings"
	"testing"
)

const (
	envoyGatewayV1 = "gateway.envoyproxy.io/v1alpha1"
	chanceryV1     = "chancery.dev/v1alpha1"
)

// adminSite has a Gateway of a class, and the unguarded route admin with the rule all.
func adminSite(class string) string {
	return yamlObject(gatewayV1, "Gateway", "name: edge", "spec: {gatewayClassName: "+class+", listeners: [{name: http, port: 80, protocol: HTTP}]}") +
		yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}") +
		yamlObject(gatewayV1, "HTTPRoute", "name: admin",
			"spec: {parentRefs: [{name: edge}], hostnames: [a.test], rules: [{name: all, backendRefs: [{name: web, port: 80}]}]}")
}

func TestCheckOfGuardsWithoutATarget(t *testing.T) {
	quiet(t)
	policy := func(apiVersion, kind, name, target, fields string) string {
		return yamlObject(apiVersion, kind, "name: "+name, "spec: {targetRefs: [{group: gateway.networking.k8s.io, "+target+"}], "+fields+"}")
	}
	own := func(target string) string {
		return policy(chanceryV1, "RoutePolicy", "p", target, "ipAllow: [10.0.0.0/8]")
	}
	foreign := func(target string) string {
		return policy(envoyGatewayV1, "SecurityPolicy", "p", target, "basicAuth: {users: {name: users}}")
	}
	const bothKinds = "kind: HTTPRoute, name: admin}, {group: gateway.networking.k8s.io, kind: GRPCRoute, name: admin"
	const wrongRule = "kind: HTTPRoute, name: admin, sectionName: other"
	guarded := policy(chanceryV1, "RoutePolicy", "office", "kind: HTTPRoute, name: admin", "ipAllow: [10.0.0.0/8]")
	for name, c := range map[string]struct {
		objects string
		exit    int
		want    string
	}{
		"wrong rule":                  {own(wrongRule), 1, "named other, so HTTPRoute/default/admin stays unguarded"},
		"wrong listener":              {own("kind: Gateway, name: edge, sectionName: https"), 1, "help: correct or remove sectionName\n"},
		"wrong kind":                  {own("kind: GRPCRoute, name: admin"), 1, "did you mean HTTPRoute/default/admin?"},
		"close name in another guard": {foreign("kind: HTTPRoute, name: admn"), 1, "did you mean HTTPRoute/default/admin?"},
		"wrong rule in another guard": {foreign(wrongRule), 1, "CH-FILE-306"},
		"other name":                  {foreign("kind: HTTPRoute, name: wiki"), 0, "INCOMPLETE: not checked: SecurityPolicy"},
		"guarded route":               {guarded + own(wrongRule), 0, "INCOMPLETE: not checked: RoutePolicy/default/p"},
		"close name, guarded":         {guarded + foreign("kind: HTTPRoute, name: admn"), 0, "INCOMPLETE"},
		"variable":                    {own("kind: HTTPRoute, name: admin, sectionName: '${RULE}'"), 0, "INCOMPLETE"},
		"both kinds":                  {policy(chanceryV1, "RoutePolicy", "p", bothKinds, "ipDeny: [10.0.0.0/8]"), 0, "INCOMPLETE"},
		"no guard":                    {policy(chanceryV1, "RoutePolicy", "p", wrongRule, "retry: {attempts: 2}"), 0, "CH-ATTACH-003"},
	} {
		t.Run(name, func(t *testing.T) { expectCommand(t, adminSite("chancery")+c.objects, "check -", c.exit, c.want) })
	}
}

func TestCheckOfUnknownRouteFields(t *testing.T) {
	quiet(t)
	site := adminSite("chancery") + yamlObject("networking.k8s.io/v1", "Ingress", "name: shop", "spec: {ingressClassName: chancery, "+
		"rules: [{host: b.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}")
	for _, c := range []struct {
		from, to string
		exit     int
		want     string
	}{
		{"hostnames:", "hostname:", 1, `error: unknown field "hostname"`},
		{"name: all,", "name: all, matches: [{pth: {value: /a}}],", 1, `did you mean "path"?`},
		{"spec: {parentRefs", "matches: []\nspec: {parentRefs", 0, "INCOMPLETE: not checked: HTTPRoute/default/admin"},
		{"spec: {parentRefs", "hostnames: [c.test]\nspec: {parentRefs", 1, `error: unknown field "hostnames"`},
		{"name: all,", "name: all, quota: 1,", 0, "INCOMPLETE: not checked: HTTPRoute/default/admin"},
		{"host: b.test", "hots: b.test", 1, `did you mean "host"?`},
		{"host: b.test", "host: b.test, quota: 1", 0, "INCOMPLETE: not checked: Ingress/default/shop"},
	} {
		t.Run(c.to, func(t *testing.T) {
			expectCommand(t, strings.Replace(site, c.from, c.to, 1), "check -", c.exit, c.want)
		})
	}
}

func TestCheckPassesARouteWithTheFieldOfSOPS(t *testing.T) {
	enterRepository(t, "in.yaml", adminSite("chancery")+"sops: {version: 3.9.0, encrypted_regex: ^data$}\n")
	expectCommand(t, "", "check", 0, `unknown field "sops"`)
}

func TestCheckFailsIfAMovedRouteLosesAPolicy(t *testing.T) {
	login := yamlObject("example.com/v1", "LoginPolicy", "name: staff", "spec: {targetRefs: [{kind: HTTPRoute, name: admin}]}")
	enterRepository(t, "own/in.yaml", adminSite("chancery")+login, "other/in.yaml", adminSite("vendor")+login, "base/in.yaml", adminSite("chancery"))
	for line, exit := range map[string]int{
		"own":            2,
		"--discover own": 2,
		"own --allow-unchecked LoginPolicy/*/staff":       0,
		"own --baseline base":                             2,
		"own --baseline own":                              0,
		"other":                                           0,
		"--discover other":                                0,
		"other --adopt-gateway-classes vendor":            2,
		"--discover other --adopt-gateway-classes vendor": 2,
	} {
		expectCommand(t, "", "check "+line, exit)
	}
}

func TestCheckPassesALostPolicyThatProtectsNothing(t *testing.T) {
	quiet(t)
	for _, c := range []struct {
		apiVersion, kind, fields string
		exit                     int
	}{
		{envoyGatewayV1, "BackendTrafficPolicy", "retry: {numRetries: 1}", 0},
		{envoyGatewayV1, "BackendTrafficPolicy", "retry: {numRetries: 1}, rateLimit: {type: Local}", 2},
		{"networking.gke.io/v1", "HealthCheckPolicy", "default: {config: {type: HTTP}}", 0},
		{"networking.gke.io/v1", "GCPBackendPolicy", "default: {timeoutSec: 40}", 0},
		{"networking.gke.io/v1", "GCPBackendPolicy", "default: {iap: {enabled: true}}", 2},
		{"example.com/v1", "LoginPolicy", "timeout: 1h", 2},
	} {
		t.Run(c.kind+" "+c.fields, func(t *testing.T) {
			policy := yamlObject(c.apiVersion, c.kind, "name: p", "spec: {targetRefs: [{kind: HTTPRoute, name: admin}], "+c.fields+"}")
			expectCommand(t, adminSite("chancery")+policy, "check -", c.exit, "CH-ATTACH-022")
		})
	}
}

func TestCheckRejectsATeamsExceptionWithoutANamespace(t *testing.T) {
	exception := yamlObject(chanceryV1, "PolicyException", "name: mine",
		`spec: {policy: closed, target: {kind: HTTPRoute, namespace: default, name: admin}, owner: anna, reason: test, expires: "2099-01-01T00:00:00Z"}`)
	enterRepository(t, "team/in.yaml", adminSite("chancery"), "waiver/in.yaml", exception, "platform/in.yaml", yamlObject("v1", "Namespace", "name: default", ""),
		"rules/closed.rego", "package chancery.route.closed\n\ndeny contains \"closed\" if input.route.action == \"forward\"\n")
	expectCommand(t, "", "check --policies rules team waiver --with platform", 1, "CH-FILE-307", "error: closed")
	expectCommand(t, "", "check --policies rules team --with waiver", 0)
	expectCommand(t, "", "check --policies rules team waiver --with waiver", 0)
	expectCommand(t, "", "check --policies rules team waiver", 0)
}

func TestReplayIsIncompleteIfMostServedLinesAreUndecided(t *testing.T) {
	const secure = "  - {name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}\n"
	enterRepository(t, "m/gateway.yaml", replayedGateway+secure, "m/route.yaml", replayedRoute)
	same, undecided := nginxLine("http", "/cart"), nginxLine("https", "/cart")
	refused := strings.NewReplacer(" 200 ", " 404 ", "[shop-web-80]", "[upstream-default-backend]").Replace(nginxLine("https", "/x"))
	expectCommand(t, same+undecided+undecided, "replay m --log -", 2, "INCOMPLETE: 2 of 3 served lines are not predicted")
	expectCommand(t, same+undecided, "replay m --log -", 0, "1 undecided")
	expectCommand(t, same+refused+refused, "replay m --log -", 0, "2 undecided")
}
