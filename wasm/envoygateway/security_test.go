package main

import (
	"testing"
)

const (
	password = "basicAuth: {users: {name: users}}"
	provider = "name: a, issuer: a, remoteJWKS: {uri: 'https://id/keys'}"
	token    = "jwt: {providers: [{" + provider + "}]}"
	login    = "provider: {issuer: 'https://id'}, clientID: shop, clientSecret: {name: client}"
	server   = "backendRefs: [{name: auth, port: 80}]"
	admins   = "principal: {jwt: {provider: a, claims: [{name: role, values: [admin]}]}}"
	office   = "principal: {clientCIDRs: [10.0.0.0/8]}"
)

func claimAt(path string) string {
	return "jwt: {providers: [{" + provider + ", claimToHeaders: [{header: h, claimPath: " + path + "}]}]}"
}

func logoutTo(uri string) string {
	return "oidc: {" + login + ", postLogoutRedirect: {uri: '" + uri + "'}}"
}

func TestGuardsAreTranslated(t *testing.T) {
	checkPolicies(t, kindSecurityPolicy, []policyCase{
		{
			name: "basic auth",
			spec: "basicAuth: {users: {name: u, group: '', kind: Secret}, forwardUsernameHeader: x-user}",
			want: "{basicAuth: {secretRef: {name: u}, userHeader: x-user}, optionalGuards: [basicAuth]}",
		},
		{
			name: "default token locations",
			spec: token,
			want: "{jwt: {optional: null, providers: [{issuer: a, from: [{header: authorization, prefix: 'Bearer '}, {query: access_token}]}]}}",
		},
		{
			name: "literal audience",
			spec: "jwt: {optional: true, providers: [{localJWKS: {inline: k}, audiences: ['a*']}]}",
			want: "{jwt: {optional: true, providers: [{jwks: k, audiences: ['a\\*']}]}}",
		},
		{name: "key server in the URL", spec: "jwt: {providers: [{remoteJWKS: {uri: 'http://auth.shop.svc/k', " + server + "}}]}", want: "{jwt: {}}"},
		{
			name: "HTTP server",
			spec: "extAuth: {failOpen: false, http: {" + server + ", path: /check/}}",
			want: "{externalAuth: {http: {url: 'http://auth.shop.svc:80', timeout: 10s}, pathPrefix: /check/, require200: true, requestHeaders: [authorization], failOpen: null}}",
		},
		{
			name: "granted gRPC server",
			spec: "extAuth: {grpc: {backendRef: {name: auth, namespace: infra, port: 9}}, contextExtensions: [{name: a, value: b}]}",
			want: "{externalAuth: {grpc: {url: 'http://auth.infra.svc:9'}, contextExtensions: {a: b}, requestHeaders: null}}",
		},
		{
			name: "exact path",
			spec: "extAuth: {http: {" + server + ", pathOverride: /a}}",
			want: "{externalAuth: {http: {url: 'http://auth.shop.svc:80/a'}, exactUrl: true, keepMethodAndHost: true, pathPrefix: null}}",
		},
		{
			name: "path with a query, and a status",
			spec: "extAuth: {statusOnError: 503, http: {" + server + ", path: '/a?path='}}",
			want: "{externalAuth: {pathPrefix: '/a?path=', statusOnError: 503, exactUrl: null}}",
		},
		{
			name:    "pseudo-header",
			spec:    "extAuth: {http: {" + server + ", headersToBackend: [':path', a]}}",
			want:    "{externalAuth: {responseHeaders: [a]}}",
			reports: "warning extAuth.http.headersToBackend[0]",
		},
		{
			name: "login from settings",
			spec: "oidc: {provider: {issuer: 'https://id'}, clientIDRef: {name: client}, clientSecret: {name: client}, refreshToken: true}",
			want: "{oidc: {issuer: null, clientId: from-settings, token: {url: 'https://id/token'}, logoutPath: /logout, clientAuthentication: Basic}}",
		},
		{
			name: "login without settings",
			spec: "oidc: {provider: {issuer: 'https://new'}, clientIDRef: {name: x}, clientSecret: {name: x}}",
			want: "{oidc: {issuer: 'https://new', clientId: null, authorizationUrl: null, token: {url: null}, clientSecretRef: {name: x}}}",
		},
		{name: "callback on the route's host", spec: "oidc: {" + login + ", redirectURL: 'https://shop.test/cb'}", want: "{oidc: {redirectPath: /cb}}"},
		{
			name:    "callback on another host",
			spec:    "oidc: {" + login + ", redirectURL: 'https://sso.test/cb'}",
			want:    "{oidc: {redirectPath: /cb}}",
			reports: "warning oidc.redirectURL",
		},
		{name: "login and token", spec: "oidc: {" + login + "}, " + token, want: "{oidc: {idToken: null}, jwt: null}, {jwt: {}, optionalGuards: [jwt]}"},
		{
			name: "login or token",
			spec: "oidc: {" + login + ", forwardAccessToken: true, passThroughAuthHeader: true}, " + token,
			want: "{oidc: {idToken: null}, jwt: {providers: [{from: null}]}}",
		},
		{
			name:    "ID token",
			spec:    "oidc: {" + login + ", cookieNames: {idToken: id}}, jwt: {providers: [{" + provider + ", extractFrom: {cookies: [id]}}]}",
			want:    "{oidc: {idToken: {issuer: a, from: null}}, jwt: null}",
			reports: "warning oidc.cookieNames",
		},
		{name: "body without a size", spec: "extAuth: {grpc: {" + server + "}, bodyToExtAuth: {}}", want: "{externalAuth: {maxBodyBytes: 32768}}"},
		{
			name: "body as text",
			spec: "extAuth: {grpc: {" + server + "}, bodyToExtAuth: {maxRequestBytes: 9, packAsBytes: false}}",
			want: "{externalAuth: {maxBodyBytes: 9}}",
		},
		{name: "nested claim", spec: claimAt("[a, b]"), want: "{jwt: {providers: [{claimsToHeaders: [{claim: a.b, header: h}]}]}}"},
		{name: "claim with a URI", spec: claimAt("['https://a.test/b', c]"), want: `{jwt: {providers: [{claimsToHeaders: [{claim: 'https://a\.test/b.c'}]}]}}`},
		{name: "URL after a logout", spec: logoutTo("https://a.test/a%%20b"), want: "{oidc: {postLogoutRedirectUrl: 'https://a.test/a%20b'}}"},
		{
			name: "path after a logout",
			spec: logoutTo("%REQ(x-forwarded-proto)%://%REQ(:authority)%/bye"),
			want: "{oidc: {postLogoutRedirectUrl: /bye}}",
		},
		{
			name:    "header after a logout",
			spec:    logoutTo("https://a.test/%REQ(x-tenant)%"),
			want:    "{oidc: {postLogoutRedirectUrl: null}}",
			reports: "warning oidc.postLogoutRedirect.uri",
		},
		{name: "denial by default", spec: "authorization: {}", want: "{ipDeny: [0.0.0.0/0, '::/0']}"},
		{
			name: "first address rule wins",
			spec: "authorization: {defaultAction: Allow, rules: [{action: Allow, " + office + "}, {action: Deny, principal: {clientCIDRs: [8.0.0.0/6]}}]}",
			want: "{ipAllow: null, ipDeny: [8.0.0.0/7, 11.0.0.0/8]}",
		},
		{
			name:    "redundant last rule",
			spec:    token + ", authorization: {rules: [{action: Allow, " + admins + "}, {action: Deny, " + office + "}]}",
			want:    "{authorization: {allow: [{claims: [{name: role, values: [admin]}]}], deny: null}}",
			reports: "info authorization",
		},
		{
			name:    "one of two providers",
			spec:    "jwt: {providers: [{" + provider + "}, {issuer: b, localJWKS: {inline: k}}]}, authorization: {rules: [{action: Allow, " + admins + "}]}",
			want:    "{authorization: {allow: [{claims: [{name: role}, {name: iss, values: [a]}]}]}}",
			reports: "info authorization",
		},
		{
			name: "denied scope",
			spec: token + ", authorization: {defaultAction: Allow, rules: [{action: Deny, principal: {jwt: {provider: a, scopes: [s]}}}]}",
			want: "{authorization: {allow: null, deny: [{claims: [{name: scope}]}, {claims: [{name: scp}]}]}}",
		},
		{
			name: "denied scopes in different claims",
			spec: token + ", authorization: {defaultAction: Allow, rules: [{action: Deny, principal: {jwt: {provider: a, scopes: [s, t]}}}]}",
			want: "{authorization: {deny: [{claims: [{name: scope}, {name: scope}]}, {claims: [{name: scope, values: [s]}, {name: scp, values: [t]}]}," +
				"{claims: [{name: scp}, {name: scope}]}, {claims: [{name: scp}, {name: scp}]}]}}",
		},
		{
			name: "allowed scopes",
			spec: token + ", authorization: {rules: [{action: Allow, principal: {jwt: {provider: a, scopes: [s, t]}}}]}",
			want: "{authorization: {allow: [{claims: [{name: scope}, {name: scope}]}, {claims: [{name: scp}, {name: scp}]}]}}",
		},
		{
			name: "CORS",
			spec: "cors: {allowOrigins: ['*'], allowMethods: ['GET, PUT'], exposeHeaders: ['*'], allowCredentials: true}",
			want: "{cors: {allowOrigins: ['*'], allowMethods: [GET, PUT], exposeHeaders: null}}",
		},
	})
}

func TestUnsupportedGuardsGiveAnErrorAndNoRoutePolicy(t *testing.T) {
	checkPolicies(t, kindSecurityPolicy, []policyCase{
		{name: "unknown field", spec: password + ", waf: {}", reports: "error waf"},
		{name: "unknown nested field", spec: "jwt: {providers: [{" + provider + ", audience: [a]}]}", reports: "error jwt.providers[0].audience"},
		{name: "wrong type", spec: "jwt: {providers: [{" + provider + ", audiences: a}]}", reports: "error jwt.providers[0].audiences"},
		{name: "nested claim below a URN", spec: claimAt("['urn:user', id]"), reports: "error jwt.providers[0].claimToHeaders[0].claimPath"},
		{name: "claim with a backslash", spec: claimAt(`['a\', b]`), reports: "error jwt.providers[0].claimToHeaders[0].claimPath"},
		{name: "API keys", spec: "apiKeyAuth: {}", reports: "error apiKeyAuth"},
		{name: "CSRF", spec: "csrf: {}", reports: "error csrf"},
		{name: "Secret of another namespace", spec: "basicAuth: {users: {name: u, namespace: infra}}", reports: "error basicAuth.users.namespace"},
		{name: "relative auth path", spec: "extAuth: {http: {" + server + ", path: a}}", reports: "error extAuth.http"},
		{name: "no grant", spec: "extAuth: {grpc: {backendRef: {name: db, namespace: infra, port: 9}}}", reports: "error extAuth.grpc.backendRef"},
		{name: "server with TLS", spec: "extAuth: {grpc: {backendRef: {name: secure, port: 9}}}", reports: "error extAuth.grpc.backendRef"},
		{name: "Backend", spec: "extAuth: {grpc: {backendRef: {kind: Backend, name: a, port: 9}}}", reports: "error extAuth.grpc.backendRef"},
		{
			name:    "another key server",
			spec:    "jwt: {providers: [{remoteJWKS: {uri: 'http://id/k', " + server + "}}]}",
			reports: "error jwt.providers[0].remoteJWKS.backendRefs",
		},
		{
			name:    "client ID in another Secret",
			spec:    "oidc: {provider: {issuer: x}, clientIDRef: {name: x}, clientSecret: {name: other}}",
			reports: "error oidc.clientIDRef",
		},
		{
			name: "audiences of an unknown client ID",
			spec: "oidc: {provider: {issuer: x}, clientIDRef: {name: x}, clientSecret: {name: x}}, " +
				"jwt: {providers: [{" + provider + ", audiences: [a], extractFrom: {cookies: [IdToken-1]}}]}",
			reports: "error oidc.clientIDRef",
		},
		{
			name:    "session without a token",
			spec:    "oidc: {" + login + ", passThroughAuthHeader: true}, " + token,
			reports: "error oidc.passThroughAuthHeader",
		},
		{
			name:    "access token in a cookie",
			spec:    "oidc: {" + login + "}, jwt: {providers: [{" + provider + ", extractFrom: {cookies: [AccessToken-1]}}]}",
			reports: "error jwt.providers",
		},
		{
			name:    "ID token for another audience",
			spec:    "oidc: {" + login + "}, jwt: {providers: [{" + provider + ", audiences: [api], extractFrom: {cookies: [IdToken-1]}}]}",
			reports: "error jwt.providers",
		},
		{
			name:    "method",
			spec:    "authorization: {rules: [{action: Allow, " + office + ", operation: {methods: [GET]}}]}",
			reports: "error authorization.rules[0].operation",
		},
		{
			name:    "client's header",
			spec:    "authorization: {rules: [{action: Allow, principal: {headers: [{name: a, values: [b]}]}}]}",
			reports: "error authorization.rules[0].principal.headers[0]",
		},
		{
			name:    "many denied scopes",
			spec:    token + ", authorization: {defaultAction: Allow, rules: [{action: Deny, principal: {jwt: {provider: a, scopes: [a, b, c, d, e]}}}]}",
			reports: "error authorization.rules[0].principal.jwt.scopes",
		},
		{
			name:    "Deny after Allow",
			spec:    token + ", authorization: {defaultAction: Allow, rules: [{action: Allow, " + admins + "}, {action: Deny, " + office + "}]}",
			reports: "error authorization.rules[1]",
		},
		{
			name:    "providers with one issuer",
			spec:    "jwt: {providers: [{" + provider + "}, {localJWKS: {inline: k}}]}, authorization: {rules: [{action: Allow, " + admins + "}]}",
			reports: "error authorization.rules[0].principal.jwt.provider",
		},
		{name: "other namespaces", spec: "targetSelectors: [{kind: HTTPRoute, namespaces: {from: All}}]", reports: "error targetSelectors[0].namespaces"},
		{
			name:    "misspelled section",
			spec:    "targetRef: {kind: HTTPRoute, name: web, section: a}, mergeType: JSONMerge",
			reports: "error targetRef.section",
		},
	})
}
