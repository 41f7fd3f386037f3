package gatewayapi

import "github.com/chancery-gateway/chancery/snapshot"

// The front end's diagnostic codes.
var (
	codeClass = snapshot.Unresolved.Code("CH-GATEWAY-001", "Missing or invalid GatewayClass",
		"The Gateway's GatewayClass does not exist or uses an unsupported feature.",
		"Create the GatewayClass with controllerName chancery.dev/gateway-controller, or correct the name.")
	codeAddress = snapshot.Invalid.Code("CH-GATEWAY-002", "Unusable Gateway address",
		"An entry in spec.addresses is not a valid IP address or is outside --gateway-addresses.",
		"Use an IP address of the machine that Envoy runs on, or leave addresses out.")
	codeListener = snapshot.Invalid.Code("CH-GATEWAY-003", "Invalid Gateway listener",
		"A listener's protocol, hostname, port or tls is invalid or not supported.",
		"Correct the reported field. Other listeners are not affected.")
	codeConflict = snapshot.Conflict.Code("CH-GATEWAY-004", "Conflicting listeners",
		"Two listeners on the same address and port are not distinct, or another object uses the port. HTTP and HTTPS can "+
			"share a port, and so can TCP and UDP. Where Gateways share --bind-address, spec.addresses cannot take a part of "+
			"another's traffic: a Gateway does not get 10.0.0.5:80 if another namespace's Gateway, or a Listener resource, "+
			"has 0.0.0.0:80. "+
			"A command that reads only files may not know that each Gateway has its own Service. It can then report two "+
			"Gateways on port 80, or reject an internal Gateway on 8080 or 8443 (CH-GATEWAY-003). Use --discover or --cluster, "+
			"or name the main Service: --namespace chancery --gateway-service-template chancery.",
		"Give them different ports or hostnames.")
	codeCertificate = snapshot.Unresolved.Code("CH-GATEWAY-005", "Invalid listener certificate",
		"A certificateRef does not refer to a Secret with a certificate and key, or refers to another namespace without a "+
			"ReferenceGrant. A listener without a usable certificate or client CA serves no requests, and a wildcard listener "+
			"does not take over its host name.",
		"Correct the reference or the Secret, or create the ReferenceGrant.")
	codeKinds = snapshot.Invalid.Code("CH-GATEWAY-006", "Unsupported route kind for a listener",
		"allowedRoutes.kinds names a kind that the listener's protocol does not support.",
		"Use HTTPRoute and GRPCRoute for HTTP and HTTPS, TLSRoute for TLS, TCPRoute for TCP, UDPRoute for UDP.")
	codeParent = snapshot.Unresolved.Code("CH-GATEWAY-007", "Route is not attached",
		"The Gateway or listener in a parentRef does not exist, does not allow the route, or has no matching hostname.",
		"Correct the parentRef, the hostnames or the listener's allowedRoutes.")
	codeBackend = snapshot.Unresolved.Code("CH-GATEWAY-008", "Invalid backend reference",
		"A backendRef refers to a missing Service or port, an unsupported kind, or another namespace without a "+
			"ReferenceGrant. Its share of requests gets status 500, or 503 in a GRPCRoute. The port's protocol must be UDP for "+
			"a UDPRoute and TCP for other routes, and a GRPCRoute cannot use a WebSocket port. An ExternalName Service "+
			"need not list the port, but needs --external-name-backends and a fully qualified name or an IP address. "+
			"A backend of a custom kind needs that flag too, and its ReferenceGrant must name the custom kind. "+
			"A BackendTLSPolicy can target it, but TLS must be usable and the same for all its endpoints. "+
			"For a tenant's route, the tenants of both the route and the object must have each address in their backends, "+
			"and a Service of the cluster must be the only endpoint.",
		"Correct the reference, create the Service, or create the ReferenceGrant.")
	codeValue = snapshot.Invalid.Code("CH-GATEWAY-009", "Invalid value",
		"A rule's match, filter or duration, or a name in a policy, is invalid. Requests for the rule get status 500, and an impossible match is omitted. Other rules are not affected.",
		"Correct the reported field.")
	codeUnsupported = snapshot.Closed.Code("CH-GATEWAY-010", "Unsupported feature",
		"Chancery recognizes the field but does not support the requested behavior. For example, a rule responds with 500 "+
			"if allowedResponseHeaders of its ExternalAuth filter lists a control header, such as Host or Content-Length.",
		"See docs/reference/gateway-api.md for the supported features.")
	codePolicy = snapshot.Unresolved.Code("CH-GATEWAY-011", "Invalid BackendTLSPolicy",
		"The policy's CA certificates are invalid, or another policy has the same target. With invalid certificates, its backends receive no requests. "+
			"If sectionName is not the name of a port, the policy does not apply. If it is the number of a port, that port receives no requests "+
			"unless another policy covers it.",
		"Correct the reported field.")
	codeUnverifiedBackend = snapshot.Notice.Code("CH-GATEWAY-053", "A backend's certificate is not verified",
		"The Service's port has appProtocol https and no BackendTLSPolicy. Envoy connects with TLS, and accepts any certificate unless a "+
			"RoutePolicy sets backend.tls.",
		"Create a BackendTLSPolicy for the Service. If the port serves clear text, correct its appProtocol.")
	codeListenerSet = snapshot.Unresolved.Code("CH-GATEWAY-012", "ListenerSet is not attached",
		"The parent Gateway does not exist or does not allow the ListenerSet.",
		"Correct parentRef, or allow the namespace in the Gateway's allowedListeners.")
	codeUnknownGuard = snapshot.Closed.Code("CH-GATEWAY-013", "An unknown field closes a listener",
		"A Gateway or ListenerSet has a field that Chancery does not support and that could restrict access, such as a "+
			"listener's filters or an address's routability. The HTTP routes of a closed listener return 503, and its other "+
			"routes are not served. A field in a listener closes that listener, one in tls closes all HTTPS and TLS "+
			"listeners, and any other closes all listeners. With a field in addresses or infrastructure, the Gateway is not "+
			"accepted and gets no new Service. In an adopted class, those two sections are ignored. A field that is empty, or "+
			"is named description or comment, gets only a warning.",
		"Correct or remove the field. Guard a listener with a RoutePolicy, and make a Gateway private with the annotations of its load balancer.")
	codeAllAuthHeaders = snapshot.Notice.Code("CH-GATEWAY-014", "An ExternalAuth filter lists no response headers",
		"An empty allowedResponseHeaders copies every header except Host and those that frame the request. Gateway API 1.7.1 copies none. A client can send any header that the server omits.",
		"List each header that the backend trusts in allowedResponseHeaders.")
	codeLiteralStar = snapshot.Notice.Code("CH-GATEWAY-015", "A path has a literal *",
		"The path types PathPrefix and Exact have no wildcards, so /api/* does not match /api/items. Another rule can get those requests.",
		"Remove the *, because a PathPrefix covers all paths below it. For a pattern or an intended *, use the type RegularExpression.")
	codeFilterOrder = snapshot.Notice.Code("CH-GATEWAY-016", "A filter before ExternalAuth runs after it",
		"Envoy changes request headers after the call to the auth server. The server therefore reads the client's value, and the "+
			"filter also changes the value that the server sets.",
		"Move the filter after ExternalAuth if that result is intended. Otherwise remove the change: pass a fixed value to an HTTP "+
			"server in http.path, and list a header in allowedResponseHeaders to remove the client's value.")
	codePool = snapshot.Notice.Code("CH-GATEWAY-025", "A Gateway of a pool needs its own Service",
		"The Gateway's class names a pool of Envoy pods, but no Services are provisioned. Its routes are compiled and checked, but Envoy does not bind its ports.",
		"In a cluster, enable the chart value gatewayServices. To serve the Gateway from files, use a class without parametersRef.")
	codeAdopted = snapshot.Notice.Code("CH-GATEWAY-030", "A field for another controller is ignored",
		"The class is in --adopt-gateway-classes. Its parameters, and the addresses and infrastructure of its Gateways, configure the other controller.",
		"No action is needed. See docs/reference/other-gateways.md before you move the Gateway to Chancery's class.")
)
