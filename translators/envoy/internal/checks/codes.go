package checks

import "github.com/chancery-gateway/chancery/snapshot"

// The diagnostic codes of the back end. Each affects only the route or resource that it is reported for.
var (
	CodeRule = snapshot.Invalid.Code("CH-ENVOY-001", "Value violates Envoy's validation rules",
		"Envoy's protobuf definitions do not allow the value.",
		"Change the field that the value comes from; the message names Envoy's field and its rule.")
	CodeMissing = snapshot.Unresolved.Code("CH-ENVOY-002", "Reference to a missing resource",
		"A referenced cluster, certificate, endpoint set or route configuration does not exist or was rejected.",
		"Fix the object that defines the resource. Its diagnostic gives the reason.")
	CodeReserved = snapshot.Invalid.Code("CH-ENVOY-003", "Reserved cluster name",
		"A cluster has the name of one of the bootstrap's clusters; Envoy would silently ignore it.",
		"Choose another name.")
	CodeDomain = snapshot.Conflict.Code("CH-ENVOY-004", "Two virtual hosts claim one domain",
		"A hostname appears twice in one route configuration. The comparison is case-insensitive.",
		"Remove one of the claims.")
	CodeChainMatch = snapshot.Conflict.Code("CH-ENVOY-005", "Two filter chains of a listener match the same connections",
		"Two hosts or TCP routes use the same server name on one listener.",
		"Remove one of them or give it another server name.")
	CodeAddress = snapshot.Conflict.Code("CH-ENVOY-006", "Two listeners use the same address",
		"Two listeners have the same address, port and transport.",
		"Give one of them another port.")
	CodeInspector = snapshot.Invalid.Code("CH-ENVOY-007", "A server name is matched without a TLS inspector",
		"A filter chain selects by SNI on a listener without a TLS inspector, so it can never match.",
		"Put TLS into the listener's protocol stack.")
	CodeTLSVersions = snapshot.Invalid.Code("CH-ENVOY-008", "The TLS versions are contradictory",
		"The minimum TLS version is above the maximum; Envoy accepts this and rejects every connection.",
		"Lower the minimum or raise the maximum.")
	CodeHeaderName = snapshot.Invalid.Code("CH-ENVOY-009", "Invalid header name",
		"The name is not a valid RFC 9110 token, or Envoy does not allow modifying the header (\":path\", \"host\").",
		"Use letters, digits and the characters !#$%&'*+-.^_`|~ only.")
	CodeRetryOn = snapshot.Invalid.Code("CH-ENVOY-010", "The retry condition is unknown",
		"retry_on contains a condition that Envoy does not support and would silently ignore.",
		"Use Envoy's conditions, for example \"5xx,connect-failure\".")
	CodeWeights = snapshot.Invalid.Code("CH-ENVOY-011", "Invalid weights",
		"All weights of a split are zero, or their sum exceeds 4294967295.",
		"Give at least one target a weight above zero.")
	CodeSubstitution = snapshot.Invalid.Code("CH-ENVOY-012", "The substitution names a group that the pattern does not have",
		"A rewrite refers to \\N, but its regular expression has fewer groups.",
		"Add the group or lower the number.")
	CodeRegex = snapshot.Invalid.Code("CH-ENVOY-013", "The regular expression is not valid RE2",
		"RE2 cannot parse the regular expression, so Envoy would reject it.",
		"Correct the regular expression; RE2 has no look-around and no back-references.")
	CodeFilter = snapshot.Invalid.Code("CH-ENVOY-014", "The HTTP filter is unknown",
		"Chancery cannot generate Envoy configuration for the filter or its per-route settings.",
		"Remove the filter or update Chancery.")
	CodeDuplicate = snapshot.Conflict.Code("CH-ENVOY-015", "Duplicate resource name",
		"Two different IR nodes have the same name. The first is served.",
		"Give one of them another name.")
	CodeValue = snapshot.Invalid.Code("CH-ENVOY-016", "The value cannot be expressed in Envoy's configuration",
		"A field has a value that Envoy has no counterpart for.",
		"Use one of the values that the message lists.")
	CodeFormat = snapshot.Invalid.Code("CH-ENVOY-017", "Invalid header value format",
		"A % begins a command that is never closed; Envoy would reject the whole route configuration.",
		"Write %% for a literal percent sign, or close the command: %REQ(name)%.")
	CodeNoChain = snapshot.Unresolved.Code("CH-ENVOY-018", "The listener has no filter chains",
		"The listener has no filter chain, or each of its chains has been rejected.",
		"Attach a host or TCP route, or fix the errors of those that are attached.")
	CodeRejected = snapshot.Invalid.Code("CH-PROOF-010", "Envoy rejected part of the configuration",
		"The configuration passed Chancery's checks, but the validator rejected it. It was not sent to the serving Envoy.",
		"Fix the object according to Envoy's error message. Other objects are not affected.")
	CodeProgram = snapshot.Invalid.Code("CH-ENVOY-019", "The regular expression is too large",
		"The RE2 program exceeds the size limit, so Envoy would reject the whole route configuration.",
		"Shorten the regular expression, or raise regexMaxSize in the ConfigMap chancery-defaults, or regex_max_size in the Module "+
			"resource. Then restart Envoy, which reads the limit at startup.")
	CodeScript = snapshot.Invalid.Code("CH-ENVOY-020", "Lua script can block Envoy while loading",
		"A Lua script loops or exits outside its functions. Envoy runs that code on its main thread, which could block all configuration updates.",
		"Move the code into envoy_on_request or envoy_on_response.")
	CodeFile = snapshot.Invalid.Code("CH-ENVOY-021", "File path is not allowed",
		"The path refers to a device, a kernel file system or the credentials of the process. Reading it could block Envoy indefinitely.",
		"Use a regular file, for example on a mounted volume.")
	CodeCredentials = snapshot.Unresolved.Code("CH-ENVOY-023", "Invalid credentials in a Secret",
		"A guard refers to a Secret whose content has the wrong format. An invalid user or API key is ignored. Without a valid one, the guarded routes fail closed.",
		"Correct the Secret. Create password hashes with htpasswd. Each API key must be unique.")
	_ = snapshot.Notice.Code("CH-ENVOY-024", "Tenants share guard state",
		"This code is no longer reported. It meant that one tenant's policy edit could reset another's rate limits or fetched keys.",
		"Upgrade Chancery.")
	CodeNotSkipped = snapshot.Notice.Code("CH-ENVOY-030", "Listed clients cannot skip a guard",
		"A route has too many guards or lists for skipAuthenticationFrom or localRateLimit.skipFrom to work. The guard applies to every client. "+
			"The limits are three different lists, and three API key or basic auth guards.",
		"Use the same list in the route's policies, or fewer authentication guards.")
	CodeWeakCookies = snapshot.Notice.Code("CH-ENVOY-031", "Envoy lacks the fix for the cookies of a login",
		"This Envoy version encrypts token cookies with AES-CBC. An attacker who has a cookie can recover its token (CVE-2026-47775).",
		"Upgrade Envoy to 1.36.9, 1.37.5, 1.38.3, 1.39.0 or a later release of those versions. Chancery then turns on AES-GCM.")
	CodeClientSecret = snapshot.Notice.Code("CH-ENVOY-032", "The provider may misread a client secret",
		"Envoy does not encode % in a client secret. With clientAuthentication: Basic, or before Envoy 1.40, it does not encode + either. "+
			"A provider that decodes the secret, as OAuth 2.0 requires, then rejects it.",
		"Use a secret without these characters, or write them as %2B and %25 in the Secret.")
	CodeUnseenBody = snapshot.Notice.Code("CH-ENVOY-033", "An auth server's body limit applies to exempt clients",
		"A body above externalAuth.maxBodyBytes gets 413, so that the server sees every body whole. Before Envoy 1.40, that limit "+
			"cannot depend on the client, so it also applies to the clients of skipAuthenticationFrom.",
		"Upgrade Envoy, raise maxBodyBytes, or give those clients a route without the guard.")
	CodeIdentityMatch = snapshot.Notice.Code("CH-ENVOY-501", "Route reads a header that Envoy cannot see yet, or has removed",
		"Envoy chooses the route before a guard removes the client's value of an identity header and sets its own. The match therefore tests "+
			"the value that the client sends, so any client can choose the route. A hash chooses among weighted backends at the same moment. "+
			"It chooses an endpoint after Envoy has removed passwords and API keys, and has applied the route's header changes. "+
			"A rate limit runs before those changes, so it cannot count by a header that only they set.",
		"Remove the match, and restrict the route with authorization in a RoutePolicy. For a hash or a limit, use another header.")
	// TooOld reports a feature that the Envoy version does not support.
	TooOld = snapshot.Invalid.Code("CH-ENVOY-022", "Feature requires a newer Envoy",
		"The Envoy version in use would silently ignore the feature or reject the resource that contains it. Before Envoy "+
			"1.40, a route also responds with 503 if it has too many guards. It can have eight API key, basic auth and "+
			"external auth guards in total, or two with grpcWeb, and at most three of them can be API key or basic auth "+
			"guards. These guards share three Envoy filters with authorization. Rules need one more of the three if they read "+
			"the identity from a gRPC auth server, or from a JWT guard with claimsToHeaders.",
		"Upgrade Envoy, or remove the setting.")
)
