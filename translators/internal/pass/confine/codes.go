package confine

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeHost = snapshot.Forbidden.Code("CH-TENANT-001", "Host or path outside the grant",
		"A tenant's object uses a host or path that its Tenant does not list or that is in spec.except, or has a certificate, listener or "+
			"passthrough for a shared host. Or a namespace without a Tenant uses a "+
			"tenant's host. In a Gateway or ListenerSet, only the listener with that host is not served. A listener of the "+
			"host's tenant or of the platform can take its requests, with its own guards. If the rejected listener's "+
			"namespace has no Tenant, no other listener can: the requests get 503, or 421 over TLS, instead of reaching a "+
			"wildcard listener.",
		"Use a granted host, or extend spec.hosts or spec.paths of the Tenant.")
	codeNarrowed = snapshot.Notice.Code("CH-TENANT-002", "Wildcard route confined",
		"A route's match or a wildcard Host includes hosts or paths of other owners. It serves only the rest. This is a warning with "+
			"an Event if a route loses a host in a Tenant's spec.paths because its own namespace has no Tenant. If a wildcard Host in a "+
			"namespace without a Tenant has a certificate or guards, and no other Host matches a tenant's name, that name responds with "+
			"503 over HTTP and 421 over HTTPS.",
		"Name the intended host and path to remove this diagnostic.")
	codeBesideGrant = snapshot.Forbidden.Code("CH-TENANT-601", "Path beside the grant",
		"A route's path resembles a prefix in spec.paths of its Tenant, as /order resembles /orders, but matches no path below that prefix. "+
			"The match gets no requests, and the object's other matches are served.",
		"Use a path below a granted prefix, or extend spec.paths of the Tenant.")
	codePort = snapshot.Forbidden.Code("CH-TENANT-003", "Port outside the grant",
		"The object needs a port, address, load balancer or listener that belongs to the platform or to another tenant, or that is not granted.",
		"Attach to a listener of the platform, or add a free port to spec.ports of the Tenant.")
	codeGatewayWide = snapshot.Forbidden.Code("CH-TENANT-004", "Gateway-wide object in a tenant's namespace or in an annotation",
		"A Module, AuthService, RateLimitService, LogService or TracingService affects all hosts, so a tenant cannot set it. Outside the "+
			"platform namespaces, the annotation getambassador.io/config cannot define these kinds, a Listener, a ConsulResolver or a Gateway.",
		"Use a RoutePolicy for the tenant's routes. If the object is meant for all hosts, the platform team must create it in a platform namespace.")
	codeIdentity = snapshot.Forbidden.Code("CH-TENANT-005", "Embedded object names another namespace",
		"Outside the platform namespaces, an annotation defines objects only in its own namespace. An object from a Wasm module belongs to the "+
			"owner of the object that it came from.",
		"Remove the namespace, or create the object in that namespace.")
	codeReference = snapshot.Forbidden.Code("CH-TENANT-006", "Secret or backend outside the grant",
		"A tenant's object refers to a Secret or Service outside the tenant's namespaces, a DNS name, an IP address or a key file of "+
			"the gateway, and the Tenant does not grant it. Or a namespace without a Tenant refers to a tenant's Secret or Service without a "+
			"ReferenceGrant. In spec.backends, a Consul service is NAME.service.consul. Loopback is "+
			"127.0.0.1/32, and needs a grant only in a cluster, where it reaches the gateway's own pod. In a guard's url or a Mapping, a "+
			"name such as web.shop counts as a Service if that Service or the namespace shop exists; Chancery makes no DNS query. For the "+
			"internet domain, add a final dot. A name such as web.shop.svc.other.domain is outside the cluster domain, and needs the "+
			"grants for both the DNS name and the Service. To allow a private_key_file, list the TLSContext or Host itself in "+
			"spec.secrets, as namespace/name.",
		"Extend spec.secrets or spec.backends of the Tenant, or create a ReferenceGrant in the target namespace.")
	codeLimit = snapshot.Forbidden.Code("CH-TENANT-007", "Tenant limit exceeded",
		"The tenant has more objects of this kind than spec.limits allows. The oldest ones are served. With files, the objects that "+
			"are served already take precedence. Nothing that a rejected object generates is served. The targets of its guards respond with 503, and "+
			"its requests get 503 where a route with weaker guards would take them. The targets of a rejected RoutePolicy with requestHeaders "+
			"respond with 503 too. The objects that a rejected object generates or embeds count towards no limit. The name of a rejected Host "+
			"responds with 503.",
		"Delete an object, or raise the limit.")
	codeIgnoredGuard = snapshot.Closed.Code("CH-TENANT-009", "Routes closed for a tenant's gateway-wide guard",
		"A tenant's AuthService or Module resource restricts access. Chancery ignores the object, and the gateway has no guard of that kind, so the tenant's routes respond with 503. "+
			"For an AuthService, a route keeps serving if the gateway has another one, or if the route sets bypass_auth. For ip_allow, or a "+
			"Module resource named ambassador that cannot be parsed, the gateway's Module resource needs ip_allow. For ip_deny, it needs either "+
			"list. cert_required always has that effect, so move it to a Host.",
		"Guard the tenant's routes with a RoutePolicy, then delete this object. A guard for all hosts belongs in a platform namespace.")
	codeLostGuard = snapshot.Notice.Code("CH-TENANT-017", "A route lacks the guard of an ignored annotation",
		"Chancery ignores a guard in a getambassador.io/config annotation outside the platform namespaces, even an unreadable one. "+
			"Routes outside Tenants respond with 503, except in a cluster without Emissary's CRDs. Tenants' routes are served without the guard. "+
			"An AuthService or FilterPolicy does not affect a route that has another AuthService, externalAuth or bypass_auth. ip_allow does "+
			"not affect a route that has another allowlist, and ip_deny one that has any address list. cert_required affects every route.",
		"Create the guard as an object in a platform namespace, and remove it from the annotation.")
	codeEmbeddedRoute = snapshot.Forbidden.Code("CH-TENANT-019", "Route in an annotation, without Emissary's CRDs",
		"The cluster has none of Emissary's CRDs, so the annotation getambassador.io/config defines routes only in the platform namespaces. "+
			"Otherwise, the right to edit a Service would be enough to publish any address. The route is not served.",
		"Replace the route with an HTTPRoute or an Ingress, or install Emissary's CRDs.")
	codeEndpoint = snapshot.Notice.Code("CH-TENANT-010", "Endpoint outside the grant",
		"A tenant's Service or ConsulResolver lists an address that is neither a Pod of the tenant nor granted. The address receives no traffic.",
		"Remove the endpoint, or add a CIDR range or the Pod's namespace to spec.backends of the Tenant.")
	codeUnchecked = snapshot.Notice.Code("CH-TENANT-011", "Cannot check a tenant's endpoints",
		"Chancery cannot list Pods, or a tenant's route names a Service that does not exist or that --label-selector "+
			"hides. Without its Service, the route responds with 503, or 500 in Gateway API. Without permission to list "+
			"Pods, a starting process stays unready, except with --tenancy=warn.",
		"Allow Chancery to list and watch Pods, or create or label the Service.")
	codeInfrastructure = snapshot.Notice.Code("CH-TENANT-013", "Service label or annotation outside the grant",
		"A tenant's Gateway has a label or annotation in spec.infrastructure that its Tenant does not grant. It is not copied to the Gateway's Service. "+
			"An annotation that selects the load balancer's network is treated differently, because it may be all that keeps the load balancer private. "+
			"Unless the main Service has the same value, a new Service is not created until the annotation is granted or removed, even if its value is public. "+
			"An existing Service keeps its private value, or takes the main Service's value if that restricts the network too.",
		"Remove the entry, or add its key to spec.infrastructure of the Tenant.")
	codeLoweredBuffer = snapshot.Notice.Code("CH-TENANT-015", "Buffer lowered to the tenant's limit",
		"The route's retry.maxBodyBytes, or the body limit with which it buffers, exceeds spec.maxBufferedBytes of its Tenant. "+
			"The route is served with the Tenant's value. A larger body gets 413 if the route buffers, and is otherwise not retried.",
		"Lower the value, or ask the platform team to raise spec.maxBufferedBytes of the Tenant.")
	codeUnlimitedBuffer = snapshot.Notice.Code("CH-TENANT-016", "Tenant has no limit for buffers",
		"The route's retry.maxBodyBytes, or the body limit with which it buffers, exceeds 1 MiB, and its Tenant has no "+
			"spec.maxBufferedBytes. The route keeps its value. Its uploads can fill Envoy's heap. "+
			"Envoy then also ends other teams' idle connections and silent streams, and every team can get 503.",
		"Lower the value to 1048576, or ask the platform team to set spec.maxBufferedBytes of the Tenant.")
)
