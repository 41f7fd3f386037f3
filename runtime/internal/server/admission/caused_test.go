package admission

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot"
)

const login = "basicAuth: {secretRef: {name: users}}"

// routePolicy returns a RoutePolicy for routes in the namespace shop.
func (api routeAPI) routePolicy(name, fields string, routes ...string) string {
	var targets []string
	for _, route := range routes {
		targets = append(targets, fmt.Sprintf("{group: %s, kind: %s, name: %s}", api.group, api.kind, route))
	}
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: shop},
		spec: {targetRefs: [%s], %s}}`, name, strings.Join(targets, ", "), fields)
}

func TestRoutePolicyIsRejectedForTheDenialsThatItAdds(t *testing.T) {
	const noLogin = "timeouts: {request: 5s}"
	for _, api := range routeAPIs {
		for _, onDeny := range []string{"remove", "keepLastGood", "report"} {
			t.Run(api.kind+"/"+onDeny, func(t *testing.T) {
				old := api.routePolicy("login", login, "a", "b")
				c := newCluster(t, policyWith(requireAuth+", onDeny: "+onDeny), old,
					api.route("name: a, namespace: shop", "/a/"), api.route("name: b, namespace: shop", "/b/"))
				c.serves(api.port, "/a/x", "a")
				open := api.routePolicy("login", noLogin, "a", "b")
				for _, part := range []string{api.kind + "/shop/a", "policy rule", "store its replacement first"} {
					c.expect(open, old, false, part)
				}
				c.expect(api.routePolicy("login", login+", "+noLogin, "a", "b"), old, true, "")
				c.expect(api.routePolicy("login", login, "a", "renamed"), old, true, api.kind+"/shop/b")
				c.expect(api.routePolicy("login", noLogin, "a"), old, false, api.kind+"/shop/a")
				c.store(api.routePolicy("replacement", login, "a", "b"))
				c.expect(open, old, true, "")
			})
		}
	}
}

func TestOnlyATeamsDenialOfAServedRouteRejects(t *testing.T) {
	const slow = "timeouts: {request: 90s}"
	api := httpRoutes
	unused := api.routePolicy("slow", slow, "absent")
	c := newCluster(t, routeRule(`deny contains "too slow" if input.route.timeout_ms > 60000
deny contains "reserved" if input.origin.name == "denied"`), unused,
		api.route("name: a, namespace: shop", "/a/"), api.route("name: denied, namespace: shop", "/b/"))
	c.expect(api.routePolicy("slow", slow, "a"), unused, false, "too slow")
	c.expect(api.routePolicy("slow", slow, "denied"), unused, true, "too slow")
	c.expect(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: slow, namespace: edge},
		spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], `+slow+`}}`, "", true, "too slow")
}

func TestReportedViolationStaysInItsPlace(t *testing.T) {
	for stage, rule := range map[string]string{
		"route":     `deny contains "old" if input.route.action == "forward"`,
		"admission": `deny contains "old" if input.object.metadata.name == "r"`,
	} {
		for _, api := range routeAPIs {
			t.Run(stage+"/"+api.kind, func(t *testing.T) {
				old := api.route("name: r, namespace: shop", "/a/")
				c := newCluster(t, old, `{apiVersion: v1, kind: Service, metadata: {name: canary, namespace: shop}, spec: {ports: [{port: 80}]}}`,
					strings.NewReplacer("name: g,", "name: second,", "808", "809").Replace(listeners[4]),
					policyWith(fmt.Sprintf("onDeny: report, match: {kinds: [%s]}, rego: %q", api.kind, "package chancery."+stage+".rule\n"+rule)))
				c.expect(strings.Replace(old, "web", "canary", 1), old, true, "old")
				c.expect(strings.Replace(old, "shop.test", "new.test", 1), old, false, "old")
				c.expect(api.route("name: r, namespace: shop", "/b/"), old, false, "old")
				if api != httpRoutes {
					return
				}
				c.expect(strings.Replace(old, "parentRefs: [", "parentRefs: [{name: second, namespace: edge}, ", 1), old, false, "old")
				longer := strings.NewReplacer("hostnames: [", "hostnames: [more.test, ",
					"rules: [", "rules: [{matches: [{path: {type: PathPrefix, value: /first}}], backendRefs: [{name: web, port: 80}]}, ").Replace(old)
				c.expect(longer, old, false, "old")
				c.store(longer)
				c.expect(old, longer, true, "old")
			})
		}
	}
}

func TestMissingBackendHidesNoReportedViolation(t *testing.T) {
	for _, api := range []routeAPI{httpRoutes, grpcRoutes, ingresses} {
		for name, typo := range map[string]*strings.Replacer{"Service": strings.NewReplacer("web", "wbe"), "port": strings.NewReplacer(": 80", ": 81")} {
			t.Run(api.kind+"/"+name, func(t *testing.T) {
				route := api.route("name: r, namespace: shop", "/a/")
				broken := typo.Replace(route)
				c := newCluster(t, policyWith(requireAuth+", onDeny: report"))
				c.expect(broken, "", false, "does not require authentication")
				c.store(broken)
				c.expect(route, broken, true, "does not require authentication")
				c.store(api.guard("r"))
				c.expect(broken, "", true, "")
			})
		}
	}
}

func tenant(name string, year int, hosts string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s, creationTimestamp: "%d-01-01T00:00:00Z"},
		spec: {owner: anna, namespaces: [%[1]s], hosts: [%[3]s]}}`, name, year, hosts)
}

func TestTenantIsRejectedForTheOverlapThatItAdds(t *testing.T) {
	for name, year := range map[string]int{"older": 2020, "newer": 2024} {
		t.Run(name, func(t *testing.T) {
			old, overlapping := tenant("shop", year, "shop.test"), tenant("shop", year, "shop.test, a.other.test")
			c := newCluster(t, tenant("other", 2022, `"*.other.test"`), old)
			c.expect(overlapping, old, false, "CH-POLICY-003")
			c.store(overlapping)
			c.expect(tenant("shop", year, "free.test, shop.test, a.other.test"), overlapping, true, "")
		})
	}
}

type unavailableCluster struct{ reads int }

func (u *unavailableCluster) Reread(context.Context, *snapshot.Snapshot, func(snapshot.GroupKind) (snapshot.Ref, bool)) (*snapshot.Snapshot, error) {
	u.reads++
	return nil, errors.New("connection refused")
}

func (*unavailableCluster) Behind() bool { return true }

func TestWithoutTheAPIServerOnlyInvalidObjectsAreRejected(t *testing.T) {
	route := httpRoutes.route("name: r, namespace: shop", "/a/")
	for name, x := range map[string]struct {
		document, outcome string
		reads             int
	}{
		"valid":        {route, webhook.Allowed, 0},
		"not granted":  {strings.Replace(route, "shop.test", "new.test", 1), webhook.Skipped, 1},
		"invalid":      {httpRoutes.routePolicy("p", "timeouts: {request: soon}", "r"), webhook.Refused, 0},
		"invalid Rego": {routeRule("deny contains"), webhook.Refused, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c, server := newCluster(t, tenant("shop", 2020, "shop.test")), &unavailableCluster{}
			c.reviewer.Cluster = server
			request := fmt.Appendf(nil, `{"kind": "AdmissionReview", "request": {"operation": "CREATE", "object": %s}}`, c.json(x.document))
			response, outcome, err := c.reviewer.Review(t.Context(), false, request)
			if err != nil || outcome != x.outcome || server.reads != x.reads {
				t.Errorf("%s after %d reads, want %s after %d: %s, %v", outcome, server.reads, x.outcome, x.reads, response, err)
			}
		})
	}
}

func TestRouteThatWaitsForItsCertificateGetsNoReportedViolation(t *testing.T) {
	api := httpRoutes
	const secure = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: secure, namespace: shop},
		spec: {gatewayClassName: c, listeners: [{name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: absent}]}}]}}`
	route := strings.Replace(api.route("name: a, namespace: shop", "/a/"), "name: g, namespace: edge", "name: secure", 1)
	old := api.routePolicy("limits", "timeouts: {request: 5s}", "a")
	slow := api.routePolicy("limits", "timeouts: {request: 5h}", "a")
	// With the other modes, the gateway itself denies the route when the Secret arrives.
	for onDeny, isAdmitted := range map[string]bool{"report": false, "remove": true, "keepLastGood": true} {
		t.Run(onDeny, func(t *testing.T) {
			c := newCluster(t, policyWith("library: timeouts_bounded, onDeny: "+onDeny), secure, route, old)
			c.expect(slow, old, isAdmitted, "is above 60000 ms")
			c.expect(api.routePolicy("limits", "timeouts: {request: 9s}", "a"), old, true, "")
			c.store(slow)
			c.expect(old, slow, true, "")
			c.expect(api.routePolicy("other", "compression: {}", "a"), "", true, "")
		})
	}
}
