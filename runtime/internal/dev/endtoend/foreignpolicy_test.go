package endtoend

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
)

const (
	adminRoute  = "{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}"
	edgeGateway = "{group: gateway.networking.k8s.io, kind: Gateway, name: edge}"
	otherGuard  = "basicAuth: {users: {name: users}}"
)

func securityPolicy(id string, spec ...string) string {
	return document("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", id, "", spec...)
}

func kgatewayPolicy(spec ...string) string {
	return document("gateway.kgateway.dev/v1alpha1", "TrafficPolicy", "app/f", "", spec...)
}

func istioPolicy(spec ...string) string {
	return document("security.istio.io/v1", "AuthorizationPolicy", "app/f", "", spec...)
}

func TestForeignGuardsCloseTheirTargets(t *testing.T) {
	const admin, site, grpc = "a.test:8081/admin", "a.test:8081/", "a.test:8083/s/m"
	onAdmin, onEdge := "targetRefs: ["+adminRoute+"]", "targetRefs: ["+edgeGateway+"]"
	plane, m := newKnativePlane(t, t.TempDir()), markedRoutes(t, adminLabel)
	for _, c := range []struct {
		policy string
		// closed is the number of closed URLs among admin, site and grpc, in this order.
		closed int
	}{
		{securityPolicy("app/f", onAdmin, otherGuard), 1},
		{securityPolicy("app/f", onAdmin, "cors: {allowOrigins: ['*']}"), 0},
		{securityPolicy("app/f", "targetRef: "+edgeGateway, otherGuard), 3},
		{securityPolicy("app/f", "targetRefs: [{kind: Gateway, name: edge, sectionName: http}]", otherGuard), 2},
		{securityPolicy("app/f", "targetRefs: [{kind: Gateway, name: another}]", otherGuard), 0},
		{securityPolicy("app/f", "targetSelectors: [{kind: HTTPRoute, matchLabels: {tier: admin}}]", otherGuard), 1},
		{securityPolicy("other/f", "targetRefs: [{kind: HTTPRoute, name: admin, namespace: app}]", otherGuard), 0},
		{securityPolicy("other/f", "targetSelectors: [{kind: HTTPRoute, namespaces: {from: All}}]", otherGuard), 0},
		{join(securityPolicy("other/f", "targetSelectors: [{kind: HTTPRoute, namespaces: {from: All}}]", otherGuard),
			v1Object("ReferenceGrant", "g", "from: [{group: gateway.envoyproxy.io, kind: SecurityPolicy, namespace: other}], to: [{group: gateway.networking.k8s.io, kind: HTTPRoute}]")), 2},
		{kgatewayPolicy(onAdmin, "extAuth: {extensionRef: {name: auth}}"), 1},
		{securityPolicy("app/f", "targetRefs: "+adminRoute, otherGuard), 1},
		{securityPolicy("app/f", "targetRefs: [{kind: HttpRoute, name: admin, sectionName: 7}]", otherGuard), 1},
		{kgatewayPolicy(onAdmin, "extauth: {extensionRef: {name: auth}}"), 1},
		{kgatewayPolicy(onAdmin, "extAuth: {disable: {}}", "timeouts: {request: 1s}"), 0},
		{securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow}"), 0},
		{securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow, rules: [{action: Allow}]}"), 0},
		{securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow, rules: [{action: Deny}]}"), 1},
		{securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow, rule: [{action: Deny}]}"), 1},
		{securityPolicy("app/f", onAdmin, "authorization: {rules: [{action: Allow}]}"), 1},
		{securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow}", otherGuard), 1},
		{kgatewayPolicy(onAdmin, "acl: {defaultAction: allow}"), 0},
		{kgatewayPolicy(onAdmin, "acl: {defaultAction: deny}"), 1},
		{istioPolicy(onEdge), 3},
		{istioPolicy(onEdge, "rules: [{}]"), 0},
		{istioPolicy(onEdge, "action: DENY", "rules: [{}]"), 3},
		{istioPolicy(onEdge, "action: AUDIT", "rules: [{}]"), 0},
		{istioPolicy("selector: {matchLabels: {gateway.networking.k8s.io/gateway-name: edge}}"), 3},
		{istioPolicy("selector: {matchLabels: {app: web}}"), 0},
		{istioPolicy(`targetRefs: [{group: "", kind: Service, name: web}]`), 0},
	} {
		t.Log(c.policy)
		p := plane.serve(m.with("f", c.policy).load(t))
		for i, url := range []string{admin, site, grpc} {
			want := ""
			if i < c.closed {
				want = "503"
			}
			plane.expectTreatment(p, url, want, "a.test:8080/admin", "")
		}
	}

	m = m.with("f", securityPolicy("app/f", onAdmin, otherGuard))
	for _, c := range [][2]string{
		{"", "503"},
		{routePolicy("app/p", onAdmin, officeOnly), "p.ipAllow"},
		{routePolicy("app/p", onAdmin, "localRateLimit: {requests: 1, unit: Second}"), "503"},
		{routePolicy("app/p", byLabel, officeOnly), "p.ipAllow"},
	} {
		plane.expectTreatment(plane.serve(m.with("p", c[0]).load(t)), admin, c[1], site, "")
		var reported []string
		for _, d := range plane.result.Diagnostics {
			if d.Code.ID == "CH-ATTACH-020" {
				reported = append(reported, d.Object.String())
			}
		}
		if slices.Sort(reported); slices.Equal(reported, []string{"HTTPRoute/app/admin", "SecurityPolicy/app/f"}) != (c[1] == "503") {
			t.Errorf("with %q, the diagnostics are about %v", c[0], reported)
		}
	}
}

func TestReplacementOfAForeignGuard(t *testing.T) {
	const (
		onAdmin, onEdge = "targetRefs: [" + adminRoute + "]", "targetRefs: [" + edgeGateway + "]"
		blockList       = "ipDeny: [203.0.113.0/24]"
		login           = "externalAuth: {http: {url: 'http://web'}}"
	)
	foreignLogin := securityPolicy("app/f", onAdmin, otherGuard)
	foreignList := securityPolicy("app/f", onAdmin, "authorization: {defaultAction: Allow, rules: [{action: Deny, principal: {clientCIDRs: [203.0.113.0/24]}}]}")
	plane, m := newKnativePlane(t, ""), markedRoutes(t, adminLabel)
	for _, c := range []struct{ foreign, binding, guard, want, warning string }{
		{foreignLogin, onEdge, blockList, "503", ""},
		{foreignLogin, byLabel, blockList, "503", ""},
		{foreignLogin, onAdmin, blockList, "503", ""},
		{foreignLogin, onEdge, "authorization: {deny: [{addresses: [203.0.113.0/24]}]}", "503", ""},
		{foreignLogin, onAdmin, "authorization: {deny: [{addresses: [203.0.113.0/24]}]}", "503", ""},
		{foreignLogin, onAdmin, "authorization: {allow: [{addresses: [192.0.2.0/24]}]}", "p.authorization", "without authentication"},
		{foreignLogin, onAdmin, officeOnly, "p.ipAllow", "without authentication"},
		{foreignLogin, onEdge, officeOnly, "p.ipAllow", "without authentication"},
		{foreignLogin, onEdge, login, "p.externalAuth", "inherited"},
		{foreignLogin, onAdmin, login, "p.externalAuth", ""},
		{foreignList, onEdge, blockList, "p.ipDeny", "inherited"},
		{foreignList, onAdmin, blockList, "p.ipDeny", ""},
		{istioPolicy(onAdmin, "rules: [{from: [{source: {requestPrincipals: ['*']}}]}]"), onEdge, blockList, "503", ""},
		{istioPolicy(onAdmin, "action: DENY", "rules: [{from: [{source: {ipBlocks: [203.0.113.0/24]}}]}]"), onEdge, blockList, "p.ipDeny", "inherited"},
	} {
		t.Log(c)
		p := plane.serve(m.with("f", c.foreign).with("p", routePolicy("app/p", c.binding, c.guard)).load(t))
		plane.expectTreatment(p, "a.test:8081/admin", c.want, "a.test:8080/", "")
		warning := ""
		for _, d := range plane.result.Diagnostics {
			if d.Code.ID == "CH-ATTACH-101" && d.Object.String() == "HTTPRoute/app/admin" {
				warning += d.Message
			}
		}
		if (warning == "") != (c.warning == "") || !strings.Contains(warning, c.warning) {
			t.Errorf("the warning is %q, want %q", warning, c.warning)
		}
	}
}

func TestForeignGuardWithoutATargetIsReported(t *testing.T) {
	plane, m := newKnativePlane(t, ""), markedRoutes(t, "")
	for policy, want := range map[string]bool{
		securityPolicy("app/f", "targetRefs: [{kind: HTTPRoute, name: admn}]", otherGuard): true,
		securityPolicy("app/f", "targetRefz: ["+adminRoute+"]", otherGuard):                true,
		securityPolicy("app/f", "targetRefs: ["+adminRoute+"]", otherGuard):                false,
		istioPolicy("action: ALLOW"):                       true,
		inNamespace("mesh", istioPolicy("action: ALLOW")):  false,
		istioPolicy("selector: {matchLabels: {app: web}}"): false,
	} {
		if plane.serve(m.with("f", policy).load(t)); plane.reports("CH-ATTACH-003") != want {
			t.Errorf("want a warning: %t\n%s%v", want, policy, plane.result.Diagnostics)
		}
	}
}

func TestForeignGuardsCloseStreams(t *testing.T) {
	plane, m := newKnativePlane(t, t.TempDir()), markedRoutes(t, "").with("streams", markedStreams(""))
	for policy, want := range map[string][]uint32{
		securityPolicy("app/f", "targetRefs: [{kind: TCPRoute, name: db}]", "authorization: {defaultAction: Deny}"): {8084},
		securityPolicy("app/f", "targetRefs: ["+edgeGateway+"]", otherGuard):                                        nil,
		istioPolicy("targetRefs: [" + edgeGateway + "]"):                                                            {8084, 8086, 8086},
	} {
		var closed []uint32
		for _, l := range plane.serve(m.with("f", policy).load(t)).Listeners {
			for _, chain := range l.Chains {
				if chain.TCP != nil && access.ClosesConnections(chain) {
					closed = append(closed, l.Port)
				}
			}
		}
		if slices.Sort(closed); !reflect.DeepEqual(closed, want) {
			t.Errorf("closed ports: got %v, want %v\n%s", closed, want, policy)
		}
	}
}
