package ingress

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeClass = snapshot.Notice.Code("CH-INGRESS-001", "Unknown Ingress class",
		"The IngressClass does not exist, or the Ingress has no class and there is no default class. The Ingress is not served.",
		"Create the IngressClass with controller chancery.dev/ingress-controller, or correct spec.ingressClassName.")
	codeNoClass = snapshot.Notice.Code("CH-INGRESS-041", "A stored Ingress has no class",
		"The Ingress names no class, and no IngressClass is the default. Chancery does not serve it. A controller that needs no "+
			"IngressClass, such as GKE's, may do so.",
		"Set spec.ingressClassName, for example to chancery. For another controller, the annotation kubernetes.io/ingress.class ends this warning too.")
	codeField = snapshot.Invalid.Code("CH-INGRESS-002", "Invalid Ingress field",
		"The field is unknown or has the wrong type. An unknown field is ignored. An Ingress that cannot be decoded is not served. "+
			"In a file, chancery check reports an error if an unknown name is close to a known one, and otherwise a gap.",
		"Correct the reported field.")
	codeHost = snapshot.Invalid.Code("CH-INGRESS-003", "Invalid Ingress host",
		"A host in rules or tls is neither a DNS name nor a wildcard that starts with \"*.\". It is not served.",
		"Write a name such as shop.example.com or *.example.com, without port and scheme.")
	codePath = snapshot.Invalid.Code("CH-INGRESS-004", "Invalid Ingress path",
		"The path does not begin with \"/\", can never match a request, or has an unknown pathType. It is not served.",
		"Write an absolute path, and pathType Exact, Prefix or ImplementationSpecific.")
	codeBackend = snapshot.Invalid.Code("CH-INGRESS-005", "Invalid Ingress backend",
		"The backend omits the Service name or port, has an invalid one, or refers to another kind of resource. Requests get status 503.",
		"Refer to a Service in the namespace of the Ingress, and to one of its ports by number or name.")
	codePort = snapshot.Unresolved.Code("CH-INGRESS-009", "Unresolved port name in an Ingress backend",
		"The Service does not exist or has no port with this name. Requests get status 503 until the port exists.",
		"Create the Service, or name one of its ports.")
	codeTwice = snapshot.Invalid.Code("CH-INGRESS-006", "Duplicate Ingress entry",
		"A host and path, or a host in tls, appears twice in the Ingress. The first takes precedence.",
		"Remove one of the two.")
	codeNoEffect = snapshot.Notice.Code("CH-INGRESS-007", "An Ingress field has no effect",
		"The reported field is accepted but ignored.",
		"See the message.")
	codeGuard = snapshot.Closed.Code("CH-INGRESS-010", "Unsupported access restriction of another controller",
		"An annotation of ingress-nginx, or of the controller of an adopted class, can restrict access, and Chancery "+
			"cannot apply it. The guarded paths return 503, except for cert-manager's challenges. If the controller also "+
			"reads the annotation from a Service, the paths that route to that Service return 503. An annotation for a whole "+
			"host makes that host return 503 in every Ingress of the same namespace and class. These are router.tls.options, "+
			"auth-tls-secret, server-snippets and the restrictions of an F5 NGINX master Ingress. A value that restricts "+
			"nothing, such as auth-type: none or an allow list with 0.0.0.0/0, causes no 503.",
		"Enforce the restriction with a RoutePolicy, or require client certificates on the listener. Then remove the annotation or list its key in chancery.dev/ignore-annotations.")
	codeAnnotation = snapshot.Notice.Code("CH-INGRESS-011", "Ignored annotation of another controller",
		"No Wasm module applies this annotation; see docs/reference/other-gateways.md. Without the ingress-nginx Wasm "+
			"module, an Ingress that is marked as a canary is not served. With it, this code also reports a host that "+
			"server-alias or from-to-www-redirect cannot add. A host is not added if either name is a wildcard or lies "+
			"outside the Tenant's grant, if another route or Host covers the added name, if an older Ingress adds it, if several "+
			"namespaces have rules for the original host, or if it would bypass a guard of the original host. Nor is it added if "+
			"another Ingress asks for client certificates for the name, with an unusable CA or tls Secret.",
		"Remove the annotation, or configure the feature with a RoutePolicy or an HTTPRoute.")
	codeNginx = snapshot.Notice.Code("CH-INGRESS-020", "An Ingress is served differently than by ingress-nginx",
		"The field has another effect than in ingress-nginx.",
		"See the message.")
	codeNginxDefault = snapshot.Notice.Code("CH-INGRESS-021", "Difference from ingress-nginx for every Ingress",
		"Chancery handles some requests differently than nginx does, whatever their Ingress is.",
		"Check whether your applications depend on it. See docs/guides/ingress-nginx-migration.md.")
	codeSharedAddress = snapshot.Notice.Code("CH-INGRESS-022", "Adopted Ingress classes share one address",
		"One installation serves all its Ingress classes on the same listeners, even if their controllers have separate addresses.",
		"Adopt an internal class in a separate installation, or guard its Ingresses with a RoutePolicy.")
	codeNoListener = snapshot.Notice.Code("CH-INGRESS-008", "No listener for an Ingress",
		"The setting default-listeners is off, and no other port is open on which the Ingress could be served.",
		"Turn on default-listeners, as the chart does. With Emissary's kinds, you can instead create a Listener for each port.")
)
