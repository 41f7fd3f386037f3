package main

import (
	"strings"
	"testing"
)

func TestTargetsAndPrecedence(t *testing.T) {
	checkPolicies(t, kindSecurityPolicy, []policyCase{
		{name: "route overrides every guard", spec: password, want: "{skipGuards: [ipAllow, ipDeny, authorization, jwt, oidc, basicAuth, externalAuth]}"},
		{
			name: "selected Gateway overrides nothing",
			spec: "targetSelectors: [{kind: Gateway, matchLabels: {tier: edge}}], " + password,
			want: "{targetRefs: [{kind: Gateway, name: edge}], skipGuards: null}",
		},
		{
			name: "expression",
			spec: "targetSelectors: [{kind: HTTPRoute, matchExpressions: [{key: tier, operator: NotIn, values: [web]}]}]",
			want: "{targetRefs: [{name: guest}]}",
		},
		{
			name: "named and selected",
			spec: onRoute + "targetSelectors: [{kind: HTTPRoute, namespaces: {from: Same}}]",
			want: "{targetRefs: [{name: web}, {name: guest}]}",
		},
		{name: "nothing selected", spec: "targetSelectors: [{kind: GRPCRoute}], " + password},
		{
			name:    "older policy wins",
			spec:    "targetSelectors: [{kind: HTTPRoute}], " + password,
			other:   manifest(kindSecurityPolicy, "shop/z", "creationTimestamp: '2024-01-01T00:00:00Z'", onRoute),
			want:    "{targetRefs: [{name: guest}], basicAuth: {}}, {targetRefs: [{name: web}], basicAuth: null, skipGuards: null}",
			reports: "warning spec",
		},
		{name: "new manifest loses", spec: password, other: manifest(kindSecurityPolicy, "shop/a", "", onRoute), want: "{basicAuth: {}}"},
		{
			name: "TCP listener",
			spec: onGateway + password + ", authorization: {rules: [{action: Allow, " + office + "}]}",
			want: "{basicAuth: {}}, {targetRefs: [{sectionName: db}], ipAllow: [10.0.0.0/8], basicAuth: null}",
		},
		{
			name:  "TCP listener with its own rules",
			spec:  onGateway + "authorization: {}",
			other: manifest(kindSecurityPolicy, "shop/a", "", "targetRef: {kind: Gateway, name: edge, sectionName: db}, authorization: {}"),
			want:  "{}, {targetRefs: [{sectionName: db}], ipDeny: null}",
		},
		{
			name: "UDP listener",
			spec: "targetRef: {kind: Gateway, name: names}, " + password + ", authorization: {rules: [{action: Allow, " + office + "}]}",
			want: "{basicAuth: {}}, {targetRefs: [{sectionName: dns}], ipAllow: [10.0.0.0/8], basicAuth: null}",
		},
		{
			name: "selected UDPRoute",
			spec: "targetSelectors: [{kind: UDPRoute, matchLabels: {tier: dns}}], authorization: {rules: [{action: Allow, " + office + "}]}",
			want: "{targetRefs: [{kind: UDPRoute, name: dns}], ipAllow: [10.0.0.0/8], skipGuards: [ipAllow, ipDeny, authorization]}",
		},
		{name: "empty policy on a UDPRoute", spec: "targetRef: {kind: UDPRoute, name: dns}", want: "{skipGuards: null}"},
		{name: "TLSRoute", spec: "targetRef: {kind: TLSRoute, name: db}", reports: "error targetRef.kind"},
		{name: "empty policy on a TCPRoute", spec: "targetRef: {kind: TCPRoute, name: db}", want: "{skipGuards: null}"},
		{
			name:    "inherited CORS",
			spec:    password,
			other:   manifest(kindSecurityPolicy, "shop/a", "", onGateway+"cors: {allowOrigins: ['*']}"),
			want:    "{cors: {allowOrigins: ['https://none.invalid']}}",
			reports: "warning cors",
		},
	})
}

func TestMergeType(t *testing.T) {
	const denyOffice = "authorization: {rules: [{action: Deny, " + office + "}]}"
	checkPolicies(t, kindSecurityPolicy, []policyCase{
		{
			name:  "other guards stay",
			spec:  "mergeType: JSONMerge, " + token,
			other: manifest(kindSecurityPolicy, "shop/a", "", onGateway+password+", "+token),
			want:  "{jwt: {}, basicAuth: null, skipGuards: [jwt]}",
		},
		{name: "unknown parent stays", spec: "mergeType: JSONMerge, " + token, want: "{skipGuards: null}"},
		{
			name:  "nested fields",
			spec:  "mergeType: JSONMerge, extAuth: {http: {" + server + "}}",
			other: manifest(kindSecurityPolicy, "shop/a", "", onGateway+"extAuth: {failOpen: true, http: {"+server+", path: /admins}}"),
			want:  "{externalAuth: {http: {url: 'http://auth.shop.svc:80'}, pathPrefix: /admins, failOpen: null}}",
		},
		{
			name:  "parent's rules",
			spec:  "mergeType: JSONMerge, authorization: {defaultAction: Allow}",
			other: manifest(kindSecurityPolicy, "shop/a", "", onGateway+"authorization: {rules: [{action: Deny, "+office+"}]}"),
			want:  "{ipDeny: [10.0.0.0/8]}",
		},
		{
			name:    "parent's rule loses its provider",
			spec:    "mergeType: JSONMerge, jwt: {providers: [{name: b, localJWKS: {inline: k}}]}",
			other:   manifest(kindSecurityPolicy, "shop/a", "", onGateway+token+", authorization: {rules: [{action: Allow, "+admins+"}]}"),
			reports: "error authorization.rules[0].principal.jwt.provider",
		},
		{
			name:    "server of another namespace",
			spec:    "targetRef: {kind: HTTPRoute, name: guest}, mergeType: JSONMerge, extAuth: {timeout: 1s}",
			other:   manifest(kindSecurityPolicy, "infra/a", "", onGateway+"extAuth: {http: {"+server+"}}"),
			reports: "error mergeType",
		},
		{
			name:    "listeners differ",
			spec:    "mergeType: JSONMerge, authorization: {}",
			other:   manifest(kindSecurityPolicy, "shop/a", "", onListener+"authorization: {defaultAction: Allow}"),
			reports: "error mergeType",
		},
		{
			name:  "listener of another host",
			spec:  "mergeType: JSONMerge, authorization: {}",
			other: manifest(kindSecurityPolicy, "shop/a", "", "targetRef: {kind: Gateway, name: edge, sectionName: other}, authorization: {defaultAction: Allow}"),
			want:  "{skipGuards: null}",
		},
		{name: "no parent in another namespace", spec: "targetRef: {kind: HTTPRoute, name: guest}, mergeType: JSONMerge, " + token, want: "{skipGuards: null}"},
		{
			name:  "UDPRoute merges only with its own listener",
			spec:  "targetRef: {kind: UDPRoute, name: dns}, mergeType: JSONMerge, authorization: {defaultAction: Allow}",
			other: manifest(kindSecurityPolicy, "shop/a", "", "targetRef: {kind: Gateway, name: names, sectionName: dns}, "+denyOffice),
			want:  "{ipDeny: [10.0.0.0/8]}",
		},
		{
			name:  "address after a logout is replaced as a whole",
			spec:  "mergeType: StrategicMerge, oidc: {postLogoutRedirect: {uri: 'https://a.test/'}}",
			other: manifest(kindSecurityPolicy, "shop/a", "", onGateway+"oidc: {"+login+", postLogoutRedirect: {disabled: true}}"),
			want:  "{oidc: {postLogoutRedirectUrl: 'https://a.test/'}}",
		},
		{name: "on a listener", spec: onListener + "mergeType: JSONMerge", reports: "error mergeType"},
	})
}

func TestRuleMergesWithTheGatewayThatItsRouteOverrides(t *testing.T) {
	t.Parallel()
	c := policyCase{spec: onRule + "mergeType: StrategicMerge, " + token, want: "{jwt: {}, basicAuth: {}}"}
	checkPolicy(t, kindSecurityPolicy, c,
		manifest(kindSecurityPolicy, "shop/gateway", "", onGateway+password), manifest(kindSecurityPolicy, "shop/route", "", onRoute))
}

func TestManyDiagnosticsDoNotHideThoseOfAnotherPolicy(t *testing.T) {
	t.Parallel()
	noisy := manifest(kindSecurityPolicy, "infra/a", "", onRoute+"cors: {allowOrigins: ["+strings.Repeat("1,", 2*maxDiagnostics)+"]}")
	checkPolicy(t, kindSecurityPolicy, policyCase{spec: onRoute + "a: 1, b: 1", reports: "error a, error b"}, noisy)
}

func TestLongNamesStayValidAndDistinct(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 252)
	a, b := generatedName("SecurityPolicy", long+"a", 0), generatedName("SecurityPolicy", long+"b", 0)
	if a == b || len(a) > 253 {
		t.Errorf("the names are %s and %s", a, b)
	}
}
