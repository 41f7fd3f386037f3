package api

import "strings"

// description returns the text for a field of a kind, or "".
func description(kind, path string) string {
	if text := descriptions[kind][path]; text != "" {
		return text
	}
	for found := true; found; _, path, found = strings.Cut(path, ".") {
		if text := sharedDescriptions[path]; text != "" {
			return text
		}
	}
	return ""
}

// descriptions documents the CRDs for `kubectl explain`, editors and the manual, by kind and path below spec. A text gives the
// field's default and unit.
var descriptions = map[string]map[string]string{
	"Policy": {
		"":                         "A Policy activates Rego rules. Set exactly one of rego, library and package.",
		"rego":                     "Source of one Rego v1 module.",
		"library":                  "Name of a library policy, such as no_wildcard_hosts.",
		"package":                  "Rego package loaded from --policies, such as chancery.admission.host_owner.",
		"match":                    "Selects the objects to evaluate.",
		"match.kinds":              "Kinds, such as Mapping or HTTPRoute.gateway.networking.k8s.io.",
		"match.namespaces":         "Namespaces to include. * matches any text.",
		"match.excludedNamespaces": "Namespaces to exclude. * matches any text.",
		"match.namespaceSelector":  "Label selector for the object's Namespace.",
		"match.labels":             "Labels that the object must have.",
		"match.tenants":            "Tenants whose objects are included.",
		"match.sources":            "With false, the gateway serves and only reports a Wasm module's denied routes and hosts, if they match only by the kind or labels of their custom object. The default is true.",
		"parameters":               "Value of input.parameters. It is validated against the policy's schema.",
		"enforcement":              "Effect of a denial. The default is deny.",
		"points":                   "Enforcement points at which the policy is evaluated. The default is all.",
		"priority":                 "The higher priority wins when mutations conflict. With equal priorities, neither is applied. The default is 0.",
		"onDeny":                   "Whether the gateway removes a denied object (default), keeps its last admitted version, or serves it and reports the violation.",
		"onFailure":                "Whether the policy fails closed (default) or open if it cannot be evaluated.",
		"writes":                   "Fields that mutate may change, such as spec.timeout_ms or metadata.labels.",
		"deadline":                 "Evaluation budget for one object. The default is 100ms, and the maximum is 10s.",
	},
	"PolicyException": {
		"":                 "A PolicyException waives one policy for one object, or for one kind in one namespace, until it expires.",
		"policy":           "ID of the policy.",
		"target":           "The exempt objects.",
		"target.group":     "API group of the object.",
		"target.kind":      "Kind of the object.",
		"target.namespace": "Namespace of the object. Always set it, unless the kind has no namespace. It does not default to the exception's own.",
		"target.name":      `Name of the object, or "*" for every object of the kind in the namespace, which is then required. Other wildcards are not allowed.`,
		"target.hosts":     "Limits the exception to the routes whose hosts are all among these names or wildcards. Only for route policies.",
		"target.paths":     "Limits the exception to the routes that match only within these prefixes of whole path segments. The route must not use a regular expression, ignore case or rewrite the path. Only for route policies.",
		"owner":            "Team or person responsible for the exception.",
		"reason":           "Justification for the exception.",
		"expires":          "Expiry in RFC 3339 format, such as 2026-12-31T00:00:00Z.",
	},
	"Tenant": {
		"":                            "A Tenant grants hosts, paths and ports to a set of namespaces. Set namespaces or namespaceSelector.",
		"owner":                       "Team or person responsible for the tenant.",
		"namespaces":                  "Names of the tenant's namespaces.",
		"namespaceSelector":           "Labels that select the tenant's namespaces, such as {team: shop}, without matchLabels.",
		"gateways":                    "If set, the tenant's routes are served only on these Gateways, as namespace/name or namespace/*. Its Mappings and Ingresses are rejected.",
		"hosts":                       "Hostnames that the tenant may use. *.example.com covers all subdomains.",
		"except":                      "Hosts, wildcards and paths, such as www.example.com/blog, inside hosts and paths that the tenant does not have. Another Tenant may list them.",
		"paths":                       "Path prefixes that the tenant may use on shared hosts.",
		"paths[].host":                "Exact name of the shared host.",
		"paths[].prefix":              "One or more path segments, such as /shop.",
		"ports":                       "Ports reserved for the tenant's listeners and TCP routes.",
		"secrets":                     "Secrets in other namespaces that the tenant may use, as namespace/name or namespace/*.",
		"backends":                    "Backends outside its namespaces that the tenant may use: Services (namespace/name or namespace/*), DNS names (exact or *.suffix) and CIDR ranges.",
		"infrastructure":              "Grants for the Services of the tenant's Gateways.",
		"infrastructure.loadBalancer": "Whether a Gateway may have its own Service. The default is false. It is checked only with --tenancy=strict.",
		"infrastructure.labels":       "Labels that a Gateway may set in spec.infrastructure: a key, key=value, or a prefix followed by *.",
		"infrastructure.annotations":  "Annotations that a Gateway may set in spec.infrastructure, in the same forms.",
		"limits":                      "Maximum number of objects by kind, such as {Mapping: 100}.",
		"maxRouteSize":                "Maximum of one route object's hosts times matches, including aliases. By default, there is no limit.",
		"maxBufferedBytes":            "Lowers retry.maxBodyBytes, and the body limit of a route that buffers. By default, there is no limit.",
		"maxRouteHeapMiB":             "MiB of Envoy's heap that the tenant's routes may need, in addition to 16 kB for each match. The default is 96.",
		"maxPolicies":                 "Maximum number of the tenant's own policies. The default is 20.",
	},
	"RoutePolicy": {
		"":                         "A RoutePolicy attaches guards and traffic settings to routes, Hosts and Gateways.",
		"targetRefs":               "Objects in the policy's namespace. A route can also name the policy in the annotation chancery.dev/route-policies.",
		"targetRefs[].group":       "API group of the target: gateway.networking.k8s.io, networking.k8s.io, getambassador.io or that of a custom kind.",
		"targetRefs[].kind":        "Kind of the target, such as HTTPRoute, Gateway, Ingress, Mapping, Host or a kind that a Wasm module translates.",
		"targetRefs[].name":        "Name of the target.",
		"targetRefs[].sectionName": "Name of one rule or listener of the target. The default is the whole object.",
		"targetSelectors":          "Label selectors for routes in the policy's namespace. The policy applies to a route that matches any entry.",
		"targetSelectors[].kinds": "Kinds of routes, such as HTTPRoute, or KIND.GROUP for a Wasm module's custom kind. " +
			"Ingress includes Knative's Ingress. By default, routes of every API are selected.",
		"targetSelectors[].namespaceSelector": "Selects in the namespaces with these labels. Only for a policy in a platform namespace.",
		"targetSelectors[].tenants":           "Selects in the namespaces of these Tenants. Only for a policy in a platform namespace.",

		"ipAllow": "Client addresses or CIDR ranges to allow, such as 192.0.2.0/24. Other clients get 403. By default, all are allowed.",
		"ipDeny": "Client addresses or CIDR ranges to reject with 403. One invalid entry makes the whole guard invalid, " +
			"because ignoring it would admit more clients.",
		"optionalGuards": "Guards of this policy that a policy on a narrower target may skip, such as jwt. By default, none may be skipped.",
		"skipGuards":     "Inherited optional guards to skip, such as jwt.",
		"skipAuthenticationFrom": "Client address ranges that skip the authentication of this policy, and of no other. " +
			"Identity headers are still removed. An invalid entry exempts no client. A range with host bits, such as " +
			"192.0.2.7/24, is invalid, because a mistyped length could exempt a large network.",

		"restrictedPaths": "Rejects the requests for some paths with 403, and leaves the other paths of the routes as they are.",
		"restrictedPaths.prefixes": "Prefixes of whole segments of the client's path, such as /metrics, in any letter case. " +
			"A prefix consists of letters, digits, slashes and -._~. One prefix that is invalid, or too long for Envoy's " +
			"limit on regular expressions, makes the guard invalid.",
		"restrictedPaths.ipAllow": "Client addresses or CIDR ranges that may request these paths. By default, no client may.",

		"jwt": "Requires a JSON Web Token from one of the providers.",
		"jwt.optional": "Admits requests without a token. An invalid token is still rejected, and an oidc login in the same " +
			"policy stays required. The default is false.",
		"jwt.providers": "Issuers whose tokens are accepted. Each has one of jwks, jwksSecretRef and remoteJwks, or " +
			"discovers its keys from its issuer. If one of several is invalid and the policy has no usable previous version, " +
			"only its tokens get 401.",
		"jwt.providers[].audiences":     "The aud claim must contain one of these values. By default, it is not checked.",
		"jwt.providers[].from":          "Locations of the token. The default is a bearer token in the Authorization header.",
		"jwt.providers[].from[].prefix": "Text before the token in the header, such as \"Bearer \". The default is none.",

		"oidc": "Requires a login at an OpenID Connect provider. A bearer token that jwt accepts replaces the login.",
		"oidc.issuer": "The provider's issuer URL. Unless both authorizationUrl and token.url are set, its discovery " +
			"document supplies the missing URLs. Users must sign in again after a change from written URLs to discovery, but " +
			"not after a change of the document.",
		"oidc.caSecretRef":      "Secret whose ca.crt verifies the issuer's server, for discovery and the discovered URLs. The default is the system CAs.",
		"oidc.idToken.issuer":   "Value that the iss claim must have. The default is oidc.issuer. Without both, it is not checked.",
		"oidc.authorizationUrl": "The provider's authorization endpoint, to which browsers without a session are redirected. By default, it is discovered.",
		"oidc.token":            "The provider's token endpoint, which Envoy calls. By default, its url is discovered.",
		"oidc.endSessionUrl":    "The provider's logout endpoint. If none is set or discovered, a logout ends only the gateway's session.",
		"oidc.clientId": "ID of the client that is registered with the provider. The default is the key client-id of " +
			"clientSecretRef. Without either, the routes respond with 503. The ID is not confidential: browsers receive it, " +
			"and reports print it.",
		"oidc.clientSecretRef":      "Secret with the client secret under the key client-secret.",
		"oidc.clientAuthentication": "Basic for client_secret_basic, or Post for client_secret_post (the default).",
		"oidc.scopes":               "Scopes to request in addition to openid. The default is none.",
		"oidc.redirectPath":         "Path of the callback. The default is /oauth2/callback below the route's path prefix.",
		"oidc.logoutPath":           "Path that ends the session. The default is /oauth2/logout below the route's path prefix.",
		"oidc.postLogoutRedirectUrl": "The browser's address after a logout: a URL, or a path on the request's host. The provider's " +
			"logout endpoint gets it as post_logout_redirect_uri. The default is /.",
		"oidc.forwardAccessToken": "Sends the access token to the backend as a bearer token. Without jwt, Envoy first " +
			"removes the client's Authorization header, so a bearer token alone gets the redirect to the provider. The " +
			"default is false.",
		"oidc.cookieDomain": "Shares the session among all hosts of this domain. By default, each host has its own session.",
		"oidc.idToken": "Verifies the session's ID token. Without jwks, jwksSecretRef and remoteJwks, the keys are " +
			"discovered. By default, every account of the provider is admitted. With this field, the user must sign in again " +
			"if a refresh returns no new ID token.",

		"apiKey": "Requires one of the API keys in a Secret.",
		"apiKey.secretRef": "Secret with one client:key per line under the key api-keys. A # after a space starts a " +
			"comment. To rotate a key, list its client twice.",
		"apiKey.from":          "Locations of the API key. The default is the header x-api-key.",
		"apiKey.from[].prefix": "Not valid for an API key. Only a JWT can have a prefix.",
		"apiKey.clientHeader":  "Request header in which the backend receives the client's name. The default is none.",

		"basicAuth": "Requires a user name and password from an htpasswd file in a Secret.",
		"basicAuth.secretRef": "Secret with an htpasswd file under the key htpasswd, or else .htpasswd, users or auth. bcrypt " +
			"(htpasswd -B) can have a cost of up to 14. SHA-256 and SHA-512 (-2, -5) must have fewer than 1,000,000 rounds.",
		"basicAuth.realm":      "Realm in the WWW-Authenticate header of a 401 response.",
		"basicAuth.userHeader": "Request header in which the backend receives the user name. The default is none.",

		"externalAuth": "Calls a server to authorize each request. Set exactly one of http and grpc. The server cannot " +
			"change the request's host or path.",
		"externalAuth.http": "HTTP server. A 2xx response allows the request. A 204 does not allow an OPTIONS request, " +
			"because servers often send that without checking credentials. The query parameters of url replace the request's " +
			"parameters of the same name.",
		"externalAuth.grpc":           "Server with Envoy's gRPC authorization API.",
		"externalAuth.requestHeaders": "Client headers that the server receives in addition to Authorization. The default is Cookie for http, and all headers for grpc.",
		"externalAuth.responseHeaders": "Headers that the server sets on the request to the backend. The client's values " +
			"are removed. The default is none. Authorization and Cookie can be listed too; with signInUrl, the backend then " +
			"receives only the server's value.",
		"externalAuth.maxBodyBytes":  "Sends the request body, of up to this many bytes (at most 1048576). A larger body gets 413. By default, no body is sent.",
		"externalAuth.failOpen":      "Allows requests while the server is unavailable. The default is false, which rejects them with statusOnError.",
		"externalAuth.statusOnError": "Status of a request while the server is unavailable, such as 503. The default is 403.",
		"externalAuth.pathPrefix": "Precedes the request's path as written, so it can end in a slash or a query. By " +
			"default, the path of http.url does, without a final slash. With this field, http.url must have no path.",
		"externalAuth.keepMethodAndHost": "With exactUrl, keeps the request's method and Host header. The default is false.",
		"externalAuth.require200":        "Allows a request only if the HTTP server responds with 200. The default is false, which accepts every 2xx.",
		"externalAuth.signInUrl": "Redirects to this URL if the server responds with 401. By default, the client gets the " +
			"401. Requires exactUrl, and excludes maxBodyBytes, keepMethodAndHost and require200. Envoy adds the request's " +
			"URL as the parameter rd if that is missing. This URL, and the path and query of http.url, can contain $scheme, " +
			"$host, $http_host, $request_method, $request_uri and $escaped_request_uri.",
		"externalAuth.exactUrl":          "Calls http.url as written. The default is false, which appends the request's path.",
		"externalAuth.contextExtensions": "Sent to a gRPC server with each request. Requires Envoy 1.40.",

		"authorization": "Admits or rejects requests by the identity from the route's other guards. A rejected request gets " +
			"403. Set allow, deny or both. An empty allow or deny, an unknown field or a field without a value makes the " +
			"guard invalid. The guard does not count as a login for require_auth.",
		"authorization.allow": "A request must match one of these rules. By default, it needs to match none. An invalid " +
			"value or address among valid ones is ignored. A rule with another invalid value, such as an empty list or no " +
			"condition, admits no request. The guard is invalid if no rule remains.",
		"authorization.deny": "A request that matches one of these rules is rejected, even if allow admits it. The default " +
			"is no rules. Any error in a rule makes the guard invalid.",
		"authorization.allow[].addresses":          "Client address ranges, of which one must contain the client. By default, every client matches.",
		"authorization.allow[].claims":             "Conditions that one token of a trusted jwt or oidc guard must all meet. The default is none.",
		"authorization.allow[].claims[].name":      "Name of the claim. A dot selects a nested claim, and \\. is a dot inside a name.",
		"authorization.allow[].claims[].values":    "The claim, or an element of it, must equal one of these values or have one of the suffixes.",
		"authorization.allow[].claims[].suffixes":  "Accepted endings of the claim or of an element, such as @example.com. A domain name matches only the whole value, or after @, a dot, a colon or a slash. Set values, suffixes or both.",
		"authorization.allow[].headers":            "Conditions on identity headers of trusted guards, which must all hold. The default is none.",
		"authorization.allow[].headers[].name":     "Name of a header that a guard sets, such as an entry of externalAuth.responseHeaders.",
		"authorization.allow[].headers[].values":   "The header must equal one of these values or have one of the suffixes.",
		"authorization.allow[].headers[].suffixes": "Accepted endings of the header, such as @example.com. A domain name matches only the whole value, or after @, a dot, a colon or a slash. Set values, suffixes or both.",
		"authorization.deny[].addresses":           "Client address ranges, of which one must contain the client. By default, every client matches.",
		"authorization.deny[].claims":              "Conditions that one token of a trusted jwt or oidc guard must all meet. The default is none.",
		"authorization.deny[].claims[].name":       "Name of the claim. A dot selects a nested claim, and \\. is a dot inside a name.",
		"authorization.deny[].claims[].values":     "The claim, or an element of it, must equal one of these values or have one of the suffixes.",
		"authorization.deny[].claims[].suffixes":   "Accepted endings of the claim or of an element, such as @example.com. Set values, suffixes or both.",
		"authorization.deny[].headers":             "Conditions on identity headers of trusted guards, which must all hold. The default is none.",
		"authorization.deny[].headers[].name":      "Name of a header that a guard sets, such as an entry of externalAuth.responseHeaders.",
		"authorization.deny[].headers[].values":    "The header, or an item between its commas or vertical bars, must equal one of these values or have one of the suffixes.",
		"authorization.deny[].headers[].suffixes":  "Accepted endings of the header, such as @example.com. Set values, suffixes or both.",

		"localRateLimit":                  "Limits requests in each Envoy, for each route or with perTarget for each target. Further requests get 429.",
		"localRateLimit.requests":         "Number of requests allowed in each unit of time.",
		"localRateLimit.unit":             "Unit of time: Second, Minute or Hour.",
		"localRateLimit.burst":            "Number of requests allowed at once. The default is the value of requests.",
		"localRateLimit.perClientAddress": "Counts each client address separately. The default is false.",
		"localRateLimit.perHeader":        "Counts each value of this request header separately. By default, all requests are counted together.",
		"localRateLimit.skipFrom": "Client addresses or CIDR ranges that skip this limit, and no other. By default, all " +
			"clients are limited. A client that skips all limits sees 2147483647 in X-RateLimit-Limit. A route's policies can " +
			"have three different lists here and in skipAuthenticationFrom together.",
		"localRateLimit.perTarget": "Counts all routes of a target together. The default is false, which counts each path match separately.",

		"globalRateLimit":                                       "Sends descriptors to the rateLimitServer of chancery-defaults, which holds the limits.",
		"globalRateLimit.descriptors":                           "Descriptors to send for each request. Each identifies one counter.",
		"globalRateLimit.descriptors[].entries":                 "Keys and values of the descriptor. Each entry needs exactly one of value, header and clientAddress.",
		"globalRateLimit.descriptors[].entries[].key":           "Key of the entry. It is required with header. With value, the default is generic_key.",
		"globalRateLimit.descriptors[].entries[].value":         "Fixed value of the entry.",
		"globalRateLimit.descriptors[].entries[].header":        "Request header that supplies the value. If a request lacks it, the descriptor is not sent.",
		"globalRateLimit.descriptors[].entries[].clientAddress": "Sends the client address under the key remote_address. The default is false.",

		"rewrite": "Replaces each match of an RE2 pattern in the path. It does not apply to ACME challenges or Chancery's " +
			"probes, which inherit no guards, so that it cannot expose other paths of their backends.",
		"rewrite.pattern": "RE2 regular expression, applied to the path without the query.",
		"rewrite.substitution": "Replacement for each match. It can refer to groups as \\1 to \\9. " +
			"If the pattern starts with ^, a missing leading slash is added to a substitution that is empty, starts with text, " +
			"or is only the final group (.*) or (/.*)? of the pattern.",
		"redirect": "Changes the path of an HTTPRoute's RequestRedirect filter that has no path of its own. The query is kept, " +
			"and so is a path without a match. It does not apply to Chancery's redirect to HTTPS.",
		"redirect.pattern":      "RE2 regular expression, applied to the path without the query.",
		"redirect.substitution": "Replacement for each match. It can refer to groups as \\1 to \\9, and cannot have a query.",
		"response": "Responds without a backend, after the guards. Of the other traffic settings, only cors, " +
			"responseHeaders and errorPages apply, and so does a route's own CORS setting. The response does not replace ACME " +
			"challenges or Chancery's probes. " +
			"globalRateLimit does not count its requests.",
		"response.status":      "HTTP status code, from 200 to 599.",
		"response.body":        "Literal text of up to 4096 bytes. The default is an empty body.",
		"response.contentType": "Content type of the body. The default is text/plain.",
		"requestHeaders": "Changes request headers after the guards. The changes of all policies apply, those of the widest " +
			"last. A policy can have 64 changes. It cannot change Host, pseudo-headers, Connection, Content-Length, " +
			"Keep-Alive, Proxy-Connection, TE, Transfer-Encoding, Upgrade, x-envoy-*, x-chancery-chain or l5d-dst-override. " +
			"It can only remove x-forwarded-client-cert, because backends trust that header.",
		"requestHeaders.fromSecret": "Headers that replace existing values with the content of a Secret. They apply only to routes of " +
			"the policy's namespace. The default is none.",
		"requestHeaders.fromSecret[].name": "Name of the header. It has the same limits as a name in set.",
		"requestHeaders.fromSecret[].secretRef": "Secret with the header's whole value under the key header-value. If that is " +
			"missing, the routes that need it respond with 503. " +
			"The value is one line of literal text. Surrounding white space is removed.",
		"responseHeaders.fromSecret":             "Not allowed, because every client would receive the Secret.",
		"responseHeaders.fromSecret[].name":      "Not allowed.",
		"responseHeaders.fromSecret[].secretRef": "Not allowed.",
		"responseHeaders": "Changes response headers. The changes of all policies apply, those of the widest last. A policy " +
			"can have 64 changes. It cannot change Host, pseudo-headers or the connection's headers that requestHeaders " +
			"lists. The changes do not apply to a Host's redirect to HTTPS, or to the 404 for a request without a route. On a " +
			"route without a backend, they do not apply to a guard's rejection or an error page either.",
		"errorPages": "Replaces error responses. The first matching entry applies. A policy can have 16 entries. An empty " +
			"list turns inherited pages off. A page keeps the headers WWW-Authenticate, Retry-After, Vary, " +
			"Access-Control-Allow-Origin, -Allow-Credentials and -Expose-Headers, X-Envoy-RateLimited, and RateLimit-Limit, " +
			"-Remaining and -Reset with or without X-. " +
			"It drops the others, including Set-Cookie.",
		"errorPages[].status": "HTTP status code that the client receives. It cannot be a redirect, 204 or 205. By default, " +
			"a page keeps the status of the error.",
		"errorPages[].codes": "HTTP status codes to replace, from 400 to 599. A 401 for basic auth is not replaced, so that " +
			"the browser prompts for the password. Neither is a policy's response with a body, such as a maintenance notice.",
		"errorPages[].body": "Literal text of up to 4096 bytes. Keep it small, because Envoy has a copy for each route, and " +
			"never compresses it.",
		"errorPages[].contentType": "Content type of the body. The default is text/plain.",
		"errorPages[].from":        "Sender of the error: Gateway (the default), Backend or Any.",
		"upgrades": "Further protocol upgrades to allow, such as websocket or spdy/3.1. CONNECT and upgrades to HTTP/2 or " +
			"TLS are invalid, because the requests in such a tunnel would skip the guards of other routes. Envoy serves a " +
			"request with Upgrade: TLS/1.2 as plain HTTP. " +
			"A WebSocket request gets 403 from a route without a backend, such as a redirect or a route that fails closed.",
		"grpcWeb": "Translates gRPC-Web requests to gRPC. The default is false. An explicit false overrides an inherited " +
			"policy.",

		"timeouts":         "Request and idle timeouts.",
		"timeouts.request": "Time for the whole response, as a duration such as 30s. 0s disables it. The default is that of the route's API, or of the Module resource.",
		"timeouts.idle": "Time that a request or TCP connection may carry no data, as a duration such as 30s. 0s disables " +
			"it. The default is 5m, or 1h for TCP. A request timeout above 5m raises that default, and one of 0s removes it. " +
			"Without a request timeout, it also ends the copy for a mirror, after 5m if it is unset or 0s.",
		"retry": "Retries failed requests. By default, HTTPRoutes, GRPCRoutes and Ingresses retry a failed connection " +
			"twice, for a body of up to 64 KiB, or 1 MiB with a mirror. An Ingress that uses a cluster IP retries five times. " +
			"A route that adds an x-envoy- request header has no " +
			"default retries, and its default timeout covers the whole response.",
		"retry.attempts":      "Number of retries after the first try, from 0 to 1000. The default is 1.",
		"retry.conditions":    "Conditions of Envoy's retry_on, such as 5xx. They apply to every method. By default, Envoy retries after a failed or reset connection, but repeats no sent POST, PATCH or LOCK.",
		"retry.codes":         "HTTP status codes to retry in addition to the conditions, from 400 to 599. The default is none.",
		"retry.perTryTimeout": "Time for each try, as a duration such as 2s. The default is the request timeout.",
		"retry.maxBodyBytes": "Keeps request bodies of up to this many bytes (at most 16777216) in Envoy's memory, so that " +
			"they can be retried. The default is the connection's buffer limit. The field also applies to a route's own " +
			"retries.",
		"retry.backoff": "Base interval between tries, as a duration such as 100ms. The pauses are random, and their maximum grows exponentially. The default is 25ms.",

		"loadBalancer": "Load balancing algorithm. RingHash and Maglev require exactly one of header, cookie and " +
			"clientAddress. The hash also chooses between weighted backendRefs and canary Ingresses. That choice stays random " +
			"if a backendRef is unusable, or has a filter that does more than change its own headers.",
		"loadBalancer.type":          "RoundRobin, LeastRequest, RingHash or Maglev.",
		"loadBalancer.header":        "Request header whose value is the hash key.",
		"loadBalancer.cookie":        "Cookie whose value is the hash key.",
		"loadBalancer.clientAddress": "Uses the client address as the hash key. The default is false.",
		"sessionPersistence":         "Keeps a session on one endpoint. Set exactly one of cookie and header.",
		"sessionPersistence.cookie": "Name of the cookie that Envoy sets. If a namespace's routes on a host have different " +
			"backends, the route that is matched last keeps this name, and the others get a suffix. The weighted backends of " +
			"one rule count as one. " +
			"If several namespaces share a host, their RoutePolicies must choose different names.",
		"sessionPersistence.drain":    "Keeps the sessions of a terminating pod on that pod while it serves. New sessions go to ready pods. Set it on all routes that share the cookie.",
		"sessionPersistence.header":   "Name of the response header that Envoy sets, and that the client must send back. It replaces the backend's header of that name, except for mcp-session-id.",
		"sessionPersistence.path":     "Path of the cookie. The default is /.",
		"sessionPersistence.ttl":      "Lifetime of the cookie, as a duration such as 1h. By default, it lasts until the browser closes.",
		"sessionPersistence.sameSite": "SameSite attribute of the cookie: Lax, Strict or None. The default is Lax on HTTPS.",

		"circuitBreaker": "Limits the load that each Envoy puts on a backend.",
		"circuitBreaker.maxConnections": "Maximum number of connections. Further requests wait for a free one, unless a lower maxRequests rejects them. " +
			"The default is no limit, or 1024 for Mappings and Emissary's Ingress classes.",
		"circuitBreaker.maxPendingRequests": "Maximum number of requests that wait for a connection. Further ones get 503. " +
			"The default is 1024 if connections are limited, and otherwise 8192.",
		"circuitBreaker.maxRequests": "Maximum number of concurrent requests and WebSockets. Further ones get 503. " +
			"The default is 8192, or 1024 for Mappings and Emissary's Ingress classes.",
		"circuitBreaker.maxRetries": "Maximum number of concurrent retries. The default is 1024 for HTTPRoutes, GRPCRoutes " +
			"and Ingresses, and 3 for Mappings and Emissary's Ingress classes.",

		"healthCheck":                         "Probes each endpoint. Set exactly one of http, grpc and tcp.",
		"healthCheck.http":                    "Probes with a GET request.",
		"healthCheck.http.path":               "Path of the request, such as /healthz.",
		"healthCheck.http.host":               "Host header of the request. The default is the route's host rewrite, or else the TLS server name, or else the backend's name.",
		"healthCheck.http.expectedStatuses":   "HTTP status codes that count as healthy, from 200 to 599. The default is 200.",
		"healthCheck.grpc":                    "Probes with grpc.health.v1. The backend must use HTTP/2.",
		"healthCheck.grpc.service":            "Service name to check. The default is the whole server.",
		"healthCheck.tcp":                     "Probes by opening a connection. Write {}.",
		"healthCheck.interval":                "Time between probes, as a duration of at least 100ms. The default is 5s.",
		"healthCheck.timeout":                 "Time for one probe, as a duration such as 1s. The default is 3s.",
		"healthCheck.healthyThreshold":        "Number of successful probes that restore an endpoint. The default is 1.",
		"healthCheck.unhealthyThreshold":      "Number of failed probes that remove an endpoint. The default is 2.",
		"healthCheck.panicThreshold":          "Percentage of healthy endpoints below which Envoy uses all endpoints. The default is 1.",
		"outlierDetection":                    "Ejects endpoints that keep failing. If all are ejected, Envoy still uses them.",
		"outlierDetection.consecutive5xx":     "Number of consecutive 5xx responses that eject an endpoint. The default is 5.",
		"outlierDetection.interval":           "Time between checks for ejected endpoints to restore, as a duration of at least 100ms. The default is 10s.",
		"outlierDetection.baseEjectionTime":   "Duration of the first ejection. Repeated ejections last longer. The default is 30s.",
		"outlierDetection.maxEjectionPercent": "Percentage of the endpoints that can be ejected. One endpoint always can. The default is 10, or 50 with --zone-routing. Set 100 if one zone can have more than half of the pods.",

		"cors": "Answers preflight requests before authentication, and adds CORS headers to responses. As with a route's " +
			"own CORS setting, Envoy echoes an allowed origin, and adds Origin to the backend's Vary. A preflight gets 200 " +
			"without Vary. It lacks the values of a request's headers, so if a rule matches on headers, give the wider rule cors too.",
		"cors.allowOrigins":     "Origins to allow, such as https://shop.example.com, https://*.example.com, https://pr-*.example.com or *.",
		"cors.allowMethods":     "Methods to allow, or *. By default, browsers allow GET, HEAD and POST.",
		"cors.allowHeaders":     "Request headers to allow, or *. By default, browsers allow only the CORS-safelisted headers.",
		"cors.exposeHeaders":    "Response headers that scripts may read. By default, browsers expose only the CORS-safelisted headers.",
		"cors.allowCredentials": "Allows requests with cookies and other credentials. The default is false.",
		"cors.maxAge":           "Time that a browser may cache a preflight response, as a duration such as 10m. By default, the browser decides.",
		"compression": "Compresses text, JSON, JavaScript and XML responses, except partial ones (status 206). A strong " +
			"ETag becomes a weak one.",
		"compression.algorithms": "Brotli, Gzip or Zstd. The default is Brotli and Gzip. If Zstd is listed, Envoy uses it " +
			"for clients that accept zstd without a lowered q value.",
		"compression.disabled": "Turns off inherited compression. The default is false.",
		"bodyLimit":            "Rejects larger request bodies with 413. All messages of a gRPC stream count as one body, and WebSocket traffic does not count. By default, there is no limit.",
		"bodyLimit.maxBytes":   "Maximum size of a request body, in bytes.",
		"bodyLimit.buffer": "Holds a request in Envoy's memory until its body has ended, so that a chunked body gets a Content-Length. " +
			"It needs a maxBytes of at most 10 MiB, and does not apply to gRPC routes or other HTTP/2 backends. The default is false.",
		"accessLog": "Reduces the access log of the routes. It needs accessLog.routeLevels in defaults.yaml of the ConfigMap chancery-defaults.",
		"accessLog.level": "Off logs no requests. Errors logs only those with a status of 400 or more, or with one of Envoy's response flags. " +
			"All overrides an inherited level, but not that of the installation.",

		"backend": "Configures the connections to the backends, but not to request mirrors or the servers of guards. " +
			"Policies override it field by field. An invalid field is ignored by itself, so an error inside tls does not turn " +
			"TLS off.",
		"backend.connectTimeout": "Time to connect, including the TLS handshake, as a duration such as 10s. The default is 3s.",
		"backend.idleTimeout": "Closes a connection without requests after this duration. 0s disables the timeout. The " +
			"default is 1s for the clear-text HTTP/1.1 backends of HTTPRoutes and of Ingresses outside Emissary's classes, " +
			"and otherwise 1h.",
		"backend.slowStart": "Duration over which a new endpoint's weight rises from 10% to 100%, such as 30s. It does not work with RingHash or Maglev. The default is 0s, which disables it.",
		"backend.proxyProtocol": "Version of the PROXY header to send: V1, V2 or None (the default). It has the connection's address, not one from X-Forwarded-For. " +
			"Clients then cannot share backend connections, so idleTimeout is at most 5s.",
		"backend.httpVersion": "HTTP1 (the default), HTTP2, Client (the version of each request) or Negotiated (by ALPN, which needs TLS). " +
			"A gRPC or h2c backend keeps HTTP/2. Most WebSocket servers need HTTP1 or Client.",
		"backend.routing": "Service connects to the cluster IP, and Endpoints to the pods. The default depends on the kind " +
			"of the route. TCP, TLS and UDP routes ignore the field.",
		"backend.standby": "Service that takes the requests while a backend has no ready endpoints. By default, they get " +
			"503. Only the targeted HTTP and gRPC routes switch. No request fails if terminating pods keep serving for a " +
			"moment. Tenants, guardrails and diff --access treat the standby as a backend of the route.",
		"backend.standby.name": "Name of the Service. It must share a namespace with the policy, the route and the backend.",
		"backend.standby.port": "Port number of the Service. It must have the protocol and TLS settings of the backend. " +
			"With TLS, its certificate needs the backend's name.",
		"backend.tcpKeepalive":          "Sends TCP keepalive probes, with times rounded down to seconds. By default, none are sent for an HTTP route.",
		"backend.tcpKeepalive.idleTime": "Idle time before the first probe, as a duration from 1s to 9h. The default is that of the operating system.",
		"backend.tcpKeepalive.interval": "Time between probes, as a duration from 1s to 9h. The default is that of the operating system.",
		"backend.tcpKeepalive.probes":   "Number of failed probes that close the connection, from 1 to 127. The default is that of the operating system.",
		"backend.tls": "Uses TLS for a backend without TLS settings of its own. The system CAs verify it, unless insecureSkipVerify is set. " +
			"Write {} for the defaults, because a key without a value is an error.",
		"backend.tls.serverName":         "Server name (SNI) to send, which the certificate must have. The default is the backend's name.",
		"backend.tls.insecureSkipVerify": "Accepts any certificate. The default is false.",
	},
}

const secretNameDescription = "Name of an Opaque Secret in the policy's namespace."

// sharedDescriptions documents the fields of types that appear in several places, by the end of their path.
var sharedDescriptions = map[string]string{
	"matchLabels":                 "Labels that a selected object must have.",
	"matchExpressions":            "Conditions on labels. A selected object must meet all of them.",
	"matchExpressions[].key":      "Key of the label.",
	"matchExpressions[].operator": "In, NotIn, Exists or DoesNotExist.",
	"matchExpressions[].values":   "Values for In and NotIn.",

	"url": "Absolute http or https URL. A host without a dot is a Service in the policy's namespace, whose certificate " +
		"for https must name SERVICE.NAMESPACE.",
	"timeout":              "Time to wait for the server, as a duration such as 500ms. The default is 5s.",
	"caSecretRef":          "Secret with PEM certificates under the key ca.crt. By default, the system CAs verify the server.",
	"caSecretRef.name":     secretNameDescription,
	"secretRef.name":       secretNameDescription,
	"clientSecretRef.name": secretNameDescription,
	"jwksSecretRef.name":   secretNameDescription,

	"issuer":        "Value that the iss claim must have. By default, it is not checked.",
	"jwks":          "JSON Web Key Set with the issuer's public keys.",
	"jwksSecretRef": "Secret with a JSON Web Key Set under the key jwks. It can hold symmetric keys.",
	"remoteJwks":    "Server from which the JSON Web Key Set is fetched.",
	"cacheDuration": "Time after which remote keys are fetched again, as a duration of at least 1s. The default is 30s, " +
		"and rises to at most 10m if more than 15 namespaces use the URL. Among a namespace's guards with one URL, the " +
		"shortest time applies.",
	"requiredClaims":           "Claims that a token must all have. Other tokens get 403. The default is none.",
	"requiredClaims[].name":    "Name of the claim. A dot selects a nested claim, unless the name is a URI. \\. is a dot inside a name.",
	"requiredClaims[].values":  "The claim must equal or contain one of these values. By default, it only needs to be present.",
	"claimsToHeaders":          "Claims that the backend receives in request headers. The client's values are removed. The default is none.",
	"claimsToHeaders[].claim":  "Name of the claim. A dot selects a nested claim, unless the name is a URI. \\. is a dot inside a name.",
	"claimsToHeaders[].header": "Name of the request header.",
	"from[].header":            "Name of a request header. Set exactly one of header, query and cookie.",
	"from[].query":             "Name of a query parameter.",
	"from[].cookie":            "Name of a cookie.",

	"remove": "Names of headers to remove. This happens before set and add.",
	"set":    "Headers that replace existing values. A value can contain Envoy variables, such as %PROTOCOL%.",
	"add":    "Headers that are added to existing values. A value can contain Envoy variables, such as %PROTOCOL%.",
}
