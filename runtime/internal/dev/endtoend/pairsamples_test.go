package endtoend

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"
)

// pairSample is a value of one RoutePolicy field, with the effects that it must keep next to every other field.
type pairSample struct {
	// spec has the fields of a policy on the route, and wider those of a policy that selects it. NAME is the route's name.
	spec, wider string
	// admitted has the headers that every request needs to pass the field.
	admitted []string
	// rejected changes a request so that it gets the status.
	rejected pairRequest
	status   int
	// identity is the header in which the backend gets the user, and credential one that it must not get.
	identity, credential string
	// onSuccess and onRejection must hold for the responses to admitted requests, and to those that the other field rejects.
	onSuccess   func(pairExchange) bool
	onRejection func(x pairExchange, by string) bool
	// probe sends the field's own requests.
	probe func(*pairRoute) bool
	// config must be in Envoy's route or cluster, for an effect that a test could observe only by waiting.
	config string
	// withoutBackend is set if the field also works with a fixed response. excludes lists the fields with which it cannot work.
	withoutBackend bool
	excludes       string
}

// pairSamples returns a sample for each path in v1alpha1.Fields, except for the targets.
func pairSamples(t *testing.T) map[string]pairSample {
	provider, auth := newOIDCProvider(t), newGuard(t)
	jwks, err := provider.Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	token, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": "a", "sub": "ann"})
	if err != nil {
		t.Fatal(err)
	}
	with := func(headers ...string) pairRequest { return pairRequest{headers: headers} }
	skip := pairSample{spec: "skipGuards: [ipDeny]", wider: "ipDeny: [127.0.0.0/8]\n  optionalGuards: [ipDeny]", withoutBackend: true}
	return map[string]pairSample{
		"ipAllow": {spec: "ipAllow: [127.0.0.0/29]", rejected: pairRequest{from: 9}, status: 403, withoutBackend: true},
		"ipDeny":  {spec: "ipDeny: [127.0.0.2]", rejected: pairRequest{from: 2}, status: 403, withoutBackend: true},
		"restrictedPaths": {
			spec: "restrictedPaths: {prefixes: [/NAME/metrics]}", rejected: pairRequest{path: "/metrics"}, status: 403, withoutBackend: true,
		},
		"jwt": {
			spec:     fmt.Sprintf("jwt: {providers: [{issuer: a, jwks: '%s', from: [{header: x-jwt}], claimsToHeaders: [{claim: sub, header: x-sub}]}]}", jwks),
			admitted: []string{"x-jwt", token}, rejected: with("x-jwt", token+"A"), status: 401, identity: "x-sub", withoutBackend: true,
		},
		"oidc": {
			spec: strings.Replace(oidcField(provider), ", forwardAccessToken: true", "", 1), rejected: with("cookie", ""), status: 302, withoutBackend: true,
		},
		"apiKey": {
			spec:     "apiKey: {secretRef: {name: credentials}, clientHeader: x-client}",
			admitted: []string{"x-api-key", guardKey}, rejected: with("x-api-key", "wrong"), status: 401,
			identity: "x-client", credential: "x-api-key", withoutBackend: true,
		},
		"basicAuth": {
			spec:     "basicAuth: {secretRef: {name: credentials}, userHeader: x-name}",
			admitted: []string{"authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))},
			rejected: with("authorization", ""), status: 401, identity: "x-name", credential: "authorization", withoutBackend: true,
		},
		"externalAuth": {
			spec:     fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], responseHeaders: [x-user]}", auth.port),
			admitted: []string{"x-token", "good"}, rejected: with("x-token", "bad"), status: 401, identity: "x-user", withoutBackend: true,
		},
		"authorization": {spec: "authorization: {deny: [{addresses: [127.0.0.4]}]}", rejected: pairRequest{from: 4}, status: 403, withoutBackend: true},
		"localRateLimit": { // Each other request has its own x-plan.
			spec:     "localRateLimit: {requests: 1, unit: Hour, perHeader: x-plan}",
			rejected: pairRequest{headers: []string{"x-plan", "spent"}, isSecond: true}, status: 429, withoutBackend: true,
		},
		"globalRateLimit": {
			spec:     "globalRateLimit: {descriptors: [{entries: [{key: generic_key, value: edge}, {key: tenant, header: x-tenant}]}]}",
			admitted: []string{"x-tenant", "modest"}, rejected: with("x-tenant", "greedy"), status: 429,
		},

		"optionalGuards": skip,
		"skipGuards":     skip,
		"skipAuthenticationFrom": {
			spec:     "apiKey: {secretRef: {name: credentials}, from: [{query: key}]}\n  skipAuthenticationFrom: [127.0.0.1, 127.0.0.4]",
			rejected: pairRequest{from: 3}, status: 401, withoutBackend: true,
		},

		"rewrite": {spec: "rewrite: {pattern: '^/NAME/x$', substitution: /new}", onSuccess: func(x pairExchange) bool { return x.seen.URL.Path == "/new" }},
		"redirect": { // The routes forward, so no path may change.
			spec: "redirect: {pattern: '^.*$', substitution: /moved}", onSuccess: func(x pairExchange) bool { return x.seen.URL.Path != "/moved" },
		},
		"response": {
			spec: "response: {status: 200, body: fixed}", withoutBackend: true,
			onSuccess: func(x pairExchange) bool { return x.body == "fixed" && x.tries == 0 },
		},
		"requestHeaders": {
			spec: "requestHeaders: {set: {x-in: route}, remove: [x-debug]}", admitted: []string{"x-in", "client", "x-debug", "1"}, credential: "x-debug",
			onSuccess: func(x pairExchange) bool { return hasOnce(x.seen.Header, "x-in", "route") },
		},
		"responseHeaders": {
			spec: "responseHeaders: {add: {x-out: route}}", withoutBackend: true,
			onSuccess:   func(x pairExchange) bool { return hasOnce(x.Header, "x-out", "route") },
			onRejection: func(x pairExchange, _ string) bool { return !x.hasBackend || hasOnce(x.Header, "x-out", "route") },
		},
		"errorPages": {
			spec: "errorPages: [{codes: [401, 403, 413, 429, 502], from: Any, body: page}]",
			// A page replaces neither a redirect nor the challenge for a password.
			onRejection: func(x pairExchange, by string) bool { return (x.body == "page") == (by != "oidc" && by != "basicAuth") },
			probe:       func(r *pairRoute) bool { return r.send(with("x-do", "fail")).body == "page" },
		},
		"upgrades": {
			spec: "upgrades: [derp]", excludes: "grpcWeb backend.httpVersion", // The backend has no extended CONNECT.
			probe: func(r *pairRoute) bool {
				return r.send(with("connection", "upgrade", "upgrade", "derp")).StatusCode == 101
			},
		},
		"grpcWeb": {
			spec: "grpcWeb: true\n  backend: {httpVersion: HTTP2}",
			probe: func(r *pairRoute) bool {
				x := r.send(pairRequest{method: "POST", size: 5, headers: []string{"content-type", "application/grpc-web+proto"}})
				return x.tries == 1 && hasOnce(x.seen.Header, "content-type", "application/grpc")
			},
		},
		"timeouts.request": {spec: "timeouts: {request: 77s}", config: `"timeout":"77s"`},
		"timeouts.idle":    {spec: "timeouts: {idle: 78s}", config: `"idle_timeout":"78s"`},
		"retry": {
			spec: "retry: {attempts: 2, codes: [503]}",
			probe: func(r *pairRoute) bool {
				x := r.send(with("x-do", "fail-once"))
				return x.StatusCode == 200 && x.tries == 2
			},
		},
		"loadBalancer": {
			spec: "loadBalancer: {type: RingHash, header: x-cart}", admitted: []string{"x-cart", "7"}, excludes: "backend.slowStart",
			probe: (*pairRoute).staysOnOnePod,
		},
		"sessionPersistence": {spec: "sessionPersistence: {cookie: NAME}", probe: (*pairRoute).staysOnOnePod},
		"circuitBreaker":     {spec: "circuitBreaker: {maxRequests: 79}", config: `"max_requests":79`},
		"healthCheck":        {spec: "healthCheck: {tcp: {}, interval: 800s, timeout: 1m}", config: `"interval":"800s"`},
		"outlierDetection":   {spec: "outlierDetection: {consecutive5xx: 81}", config: `"consecutive_5xx":81`},
		"cors": {
			spec: "cors: {allowOrigins: ['" + allowedOrigin + "'], allowMethods: [PUT]}", admitted: []string{"origin", allowedOrigin}, withoutBackend: true,
			onSuccess: allowsOrigin,
			onRejection: func(x pairExchange, by string) bool {
				precedesCORS := strings.HasPrefix(by, "ip") || by == "restrictedPaths"
				return precedesCORS || allowsOrigin(x)
			},
			probe: func(r *pairRoute) bool {
				preflight := []string{"origin", allowedOrigin, "access-control-request-method", "PUT"}
				x := r.send(pairRequest{method: "OPTIONS", headers: preflight, isAnonymous: true})
				return x.StatusCode == 200 && x.tries == 0 && allowsOrigin(x)
			},
		},
		"compression": {
			spec: "compression: {algorithms: [Gzip]}", admitted: []string{"accept-encoding", "gzip"},
			onSuccess: func(x pairExchange) bool { return hasOnce(x.Header, "content-encoding", "gzip") },
		},
		"bodyLimit": {
			spec: "bodyLimit: {maxBytes: 100}", rejected: pairRequest{method: "POST", size: 101}, status: 413,
			probe: func(r *pairRoute) bool { return r.send(pairRequest{method: "POST", size: 100}).StatusCode == 200 },
		},
		"accessLog":              {spec: "accessLog: {level: Errors}", config: `"chancery.log":{"level":"Errors"}`, withoutBackend: true},
		"backend.connectTimeout": {spec: "backend: {connectTimeout: 82s}", config: `"connect_timeout":"82s"`},
		"backend.idleTimeout":    {spec: "backend: {idleTimeout: 4s}", config: `"idle_timeout":"4s"`}, // proxyProtocol allows at most 5s.
		"backend.tcpKeepalive":   {spec: "backend: {tcpKeepalive: {idleTime: 84s}}", config: `"keepalive_time":84`},
		"backend.slowStart":      {spec: "backend: {slowStart: 85s}", config: `"slow_start_window":"85s"`},
		"backend.proxyProtocol":  {spec: "backend: {proxyProtocol: V1}", onSuccess: func(x pairExchange) bool { return x.seen.RemoteAddr == proxiedClient.String() }},
		"backend.httpVersion":    {spec: "backend: {httpVersion: HTTP2}", onSuccess: func(x pairExchange) bool { return x.seen.ProtoMajor == 2 }},
		"backend.tls":            {spec: "backend: {tls: {insecureSkipVerify: true}}", onSuccess: func(x pairExchange) bool { return x.seen.TLS != nil }},
		"backend.routing":        {spec: "backend: {routing: Endpoints}", config: `"type":"EDS"`},
		// The route's own Service then has no pods.
		"backend.standby": {spec: "backend: {standby: {name: spare, port: 80}}", onSuccess: func(x pairExchange) bool { return x.tries == 1 }},
	}
}

func hasOnce(h http.Header, name, value string) bool {
	return strings.Join(h.Values(name), "|") == value
}

func allowsOrigin(x pairExchange) bool {
	return hasOnce(x.Header, "access-control-allow-origin", allowedOrigin)
}
