package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestDeniedPolicyOfAnotherGatewayIsAdmittedIfItOnlyAddsGuards(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	x := startModules(t)
	security := func(settings string, routes ...string) string {
		var targets []string
		for _, name := range routes {
			targets = append(targets, "{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+name+"}")
		}
		return fmt.Sprintf(`{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: SecurityPolicy, metadata: {name: s, namespace: shop, labels: {a: b}},
		spec: {targetRefs: [%s], %s}}`, strings.Join(targets, ", "), settings)
	}
	allow := func(cidr string) string {
		return "authorization: {defaultAction: Deny, rules: [{action: Allow, principal: {clientCIDRs: [" + cidr + "]}}]}"
	}
	const login, cors = "basicAuth: {users: {name: users}}", "cors: {allowOrigins: ['https://a.test']}"
	const pendingLogin = "basicAuth: {users: {name: absent}}"
	office := allow("192.0.2.0/24")
	ofGateway := strings.NewReplacer("HTTPRoute", "Gateway", "shop", "edge").Replace(security(office, "g"))
	for name, c := range map[string]struct {
		stored, old, object string
		allowed             bool
	}{
		"a new guard":                         {"", "", security(office, "a"), true},
		"a guard with CORS":                   {"", "", security(login+", "+cors, "a"), true},
		"a guard before its Secret":           {"", "", security(pendingLogin, "a"), true},
		"a guard next to a RoutePolicy":       {httpRoutes.guard("a"), "", security(office, "a"), true},
		"a further target":                    {"", security(office, "a"), security(office, "a", "b"), true},
		"a merge with the Gateway's guard":    {ofGateway, "", security(login+", mergeType: StrategicMerge", "a"), true},
		"a part of the Gateway's list":        {ofGateway, "", security(allow("192.0.2.0/25"), "a"), true},
		"no guard":                            {"", "", security(cors, "a"), false},
		"CORS replaces the Gateway's list":    {ofGateway, "", security(cors, "a"), false},
		"a login replaces that list":          {ofGateway, "", security(login, "a"), false},
		"a pending login replaces it":         {ofGateway, "", security(pendingLogin, "a"), false},
		"a further target loses it":           {ofGateway, security(login, "a"), security(login, "a", "b"), false},
		"a guard before the route's Service":  {"", "", security(office, "early"), true},
		"a narrower list before that Service": {ofGateway, "", security(allow("192.0.2.0/25"), "early"), true},
		"a wider list before that Service":    {ofGateway, "", security(allow("0.0.0.0/0"), "early"), false},
		"a guard for a redirect":              {"", "", security(office, "moved"), true},
		"a wider list for a redirect":         {ofGateway, "", security(allow("0.0.0.0/0"), "moved"), false},
		"another target":                      {"", security(office, "a"), security(office, "b"), false},
		"a further target and setting":        {"", security(office, "a"), security(office+", "+login, "a", "b"), false},
		"a further target without a label":    {"", security(office, "a"), strings.Replace(security(office, "a", "b"), "a: b", "", 1), false},
	} {
		for _, onDeny := range []string{"report", "remove"} {
			t.Run(name+"/"+onDeny, func(t *testing.T) {
				const rego = "package chancery.admission.rule\ndeny contains \"set oncall\" if input.object.metadata.name == \"securitypolicy-s\""
				cluster := newExtendedCluster(t, x)
				cluster.store(httpRoutes.route("name: a, namespace: shop", "/a"), httpRoutes.route("name: b, namespace: shop", "/b"),
					strings.Replace(httpRoutes.route("name: early, namespace: shop", "/early"), "name: web", "name: absent", 1),
					strings.Replace(httpRoutes.route("name: moved, namespace: shop", "/moved"), "backendRefs: [{name: web, port: 80}]",
						"filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test}}]", 1),
					policyWith(fmt.Sprintf("onDeny: %s, match: {kinds: [RoutePolicy], namespaces: [shop]}, rego: %q", onDeny, rego)))
				for _, document := range []string{c.stored, c.old} {
					if document != "" {
						cluster.store(document)
					}
				}
				cluster.expect(c.object, c.old, c.allowed, "set oncall")
			})
		}
	}
}
