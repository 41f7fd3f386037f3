package products

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// product describes the objects and annotations of a gateway or load balancer. Each member is a list of patterns, separated by
// white space. Whatever the table does not list as harmless may admit a client.
type product struct {
	// domains are API groups and annotation prefixes, and include their subdomains. DOMAIN/PATTERN selects some kinds or annotations.
	domains string
	// harmless cannot admit a client, guards can only reject requests, and the values of shown are never confidential.
	// A pattern is a field with everything below it, without list indexes. "@" starts the name of an annotation.
	harmless, guards, shown string
}

// everyProduct applies in addition to a product's own row, and to the kinds that have none.
var everyProduct = product{
	harmless: `spec.description spec.image spec.replicas spec.logging spec.timeout spec.timeouts spec.retry spec.healthCheck spec.tls.secretName
		@*-timeout @timeout-* @*healthcheck-* @*health-check-* @*health-probe-* @*backend-protocol* @*access-log* @load-balance`,
	guards: `@auth-* @*source-range @allow-list @deny-list`,
	shown: `spec.type spec.*ClassName spec.loadBalancerClass spec.controller* spec.parentRefs spec.target* spec.listeners.protocol
		@*scheme @*-type @*-internal @*.class`,
}

var products = []product{
	{ // Gateway API
		domains:  "gateway.networking.k8s.io gateway.networking.x-k8s.io",
		harmless: "spec.rules.timeouts spec.rules.retry spec.rules.sessionPersistence spec.sessionPersistence spec.retryConstraint @generator",
		shown:    "spec.rules.backendRefs.name spec.rules.filters.type spec.rules.filters.extensionRef spec.*.parametersRef spec.parametersRef",
	},
	{ // Envoy Gateway
		domains: "envoyproxy.io",
		harmless: `spec.circuitBreaker spec.compression spec.compressor spec.connection spec.dns spec.http2 spec.loadBalancer
			spec.requestBuffer spec.tcpKeepalive spec.telemetry spec.useClientProtocol spec.appProtocols spec.concurrency spec.shutdown
			spec.extAuth.timeout spec.provider.type spec.provider.kubernetes.envoyHpa spec.provider.kubernetes.envoyPDB
			spec.provider.kubernetes.*.replicas spec.provider.kubernetes.*.strategy spec.provider.kubernetes.*.container.image*
			spec.provider.kubernetes.*.container.resources spec.provider.kubernetes.*.pod.affinity spec.provider.kubernetes.*.pod.tolerations
			spec.provider.kubernetes.*.pod.nodeSelector spec.provider.kubernetes.*.pod.topologySpreadConstraints`,
		guards: "spec.authorization spec.basicAuth spec.jwt spec.oidc spec.extAuth spec.apiKeyAuth spec.rateLimit",
		shown:  "spec.authorization.defaultAction spec.authorization.rules.action spec.mergeType spec.provider.kubernetes.envoyService.type",
	},
	{ // ingress-nginx. The entries of its ConfigMap count as annotations.
		domains: "nginx.ingress.kubernetes.io ingress.kubernetes.io/*",
		harmless: `@proxy-body-size @*buffer* @proxy-max-temp-file-size @proxy-http-version @proxy-next-upstream* @proxy-ssl-* @affinity* @custom-http-errors
			@session-cookie-* @upstream-hash-by* @service-upstream @enable-rewrite-log @*opentelemetry* @otel-* @otlp-* @log-format-* @error-log-*
			@*gzip* @*brotli* @*keepalive* @keep-alive* @*worker-* @*-hash-*-size @server-tokens @auth-realm @modsecurity-transaction-id`,
		guards: "@enable-modsecurity @enable-owasp-core-rules @limit-rps @limit-rpm @limit-connections",
		shown:  "@satisfy @auth-tls-verify-client",
	},
	{ // Istio
		domains: "istio.io",
		harmless: `spec.http.name spec.http.timeout spec.http.retries spec.trafficPolicy.connectionPool spec.trafficPolicy.loadBalancer
			spec.trafficPolicy.outlierDetection spec.trafficPolicy.tls`,
		shown: `spec.action spec.mtls spec.hosts spec.gateways spec.servers.tls.mode spec.servers.port spec.*.route.destination
			spec.rules.from spec.rules.to`,
	},
	{domains: "telemetry.istio.io", harmless: "spec"},
	{ // Flagger
		domains: "flagger.app/Canary",
		harmless: `spec.analysis spec.skipAnalysis spec.suspend spec.progressDeadlineSeconds spec.autoscalerRef spec.metricsServer
			spec.service.timeout spec.service.backendTimeout spec.service.retries`,
		shown: "spec.provider spec.service.gatewayRefs",
	},
	{ // Traefik
		domains: "traefik.io traefik.containo.us traefik.ingress.kubernetes.io",
		harmless: `spec.buffering spec.circuitBreaker spec.compress spec.forwardingTimeouts spec.maxIdleConnsPerHost
			spec.routes.observability spec.routes.services.healthCheck spec.routes.services.scheme spec.routes.services.sticky
			spec.routes.services.strategy @service.serversscheme @service.sticky.*`,
		shown: "spec.entryPoints spec.routes.middlewares spec.routes.services.name @router.middlewares @router.entrypoints",
	},
	{ // kgateway
		domains:  "kgateway.dev agentgateway.dev solo.io",
		harmless: "spec.buffer spec.compression spec.tracing spec.circuitBreakers spec.connectTimeout spec.loadBalancer spec.outlierDetection spec.tcpKeepalive",
		guards:   "spec.acl spec.apiKeyAuth spec.basicAuth spec.extAuth spec.jwtAuth spec.oauth2 spec.rbac",
	},
	{ // Contour
		domains:  "projectcontour.io",
		harmless: "spec.routes.timeoutPolicy spec.routes.retryPolicy spec.routes.healthCheckPolicy spec.routes.loadBalancerPolicy",
	},
	{ // AWS
		domains: `alb.ingress.kubernetes.io elbv2.k8s.aws gateway.k8s.aws application-networking.k8s.aws eks.amazonaws.com/IngressClassParams
			eks.amazonaws.com/TargetGroupBinding`,
		harmless: "spec.tags spec.targetType @tags @target-type @target-group-attributes @success-codes @*healthy-threshold-count @certificate-arn",
		shown:    "spec.scheme @listen-ports @group.name @security-groups @subnets @ssl-policy @auth-on-unauthenticated-request",
	},
	{ // Google Cloud
		domains: "networking.gke.io cloud.google.com/BackendConfig cloud.google.com/backend-config beta.cloud.google.com/backend-config",
		harmless: `spec.timeoutSec spec.connectionDraining spec.sessionAffinity spec.default.timeoutSec spec.default.connectionDraining
			spec.default.sessionAffinity spec.default.logging`,
	},
	{domains: "networking.gke.io/HealthCheckPolicy networking.gke.io/ManagedCertificate", harmless: "spec"},
	{ // the load balancers of Services
		domains: `service.beta.kubernetes.io */*load-balancer* */*LoadBalancer* *load-balancer* *loadbalancer* metallb.* lbipam.cilium.io
			oraclecloud.com tailscale.com`,
		harmless: "@*-additional-resource-tags @*-cross-zone-load-balancing-enabled @*-nlb-target-type @*-ssl-cert",
	},
	{ // NGINX Gateway Fabric
		domains:  "gateway.nginx.org/*SettingsPolicy",
		harmless: "spec.body spec.buffering spec.keepAlive spec.loadBalancingMethod spec.hashMethodKey spec.zoneSize",
	},
	{ // Kong
		domains: "konghq.com",
		harmless: `spec.algorithm spec.slots spec.hashOn spec.hashOnFallback spec.healthchecks upstream.algorithm upstream.healthchecks
			@upstream-policy`,
	},
	{ // the two controllers for HAProxy
		domains:  "haproxy.org haproxy.com haproxy-ingress.github.io ingress.kubernetes.io/*",
		harmless: "@check @check-http @check-interval @backend-check-interval @server-proto @server-ssl @balance-algorithm",
	},
	{ // further gateways
		domains: `*ingress* *gateway* kubernetes.io/ingress.* konghq.com nginx.org nginx.com f5.com haproxy.* apisix.apache.org route.openshift.io
			getambassador.io/Filter* policy.linkerd.io cilium.io/*EnvoyConfig`,
		harmless: "@protocol @retries @client-max-body-size",
		shown:    "@plugins",
	},
	{domains: "haproxy.router.openshift.io", guards: "@ip_allowlist @ip_whitelist"},
	{ // Chancery
		domains:  "chancery.dev/RoutePolicy",
		harmless: "spec." + strings.Join(v1alpha1.FieldNames(v1alpha1.ClassTrafficSetting), " spec."),
		guards:   "spec." + strings.Join(v1alpha1.FieldNames(v1alpha1.ClassGuard), " spec."),
	},
	{ // Emissary
		domains:  "getambassador.io/Mapping",
		harmless: "spec.*timeout_ms spec.retry_policy spec.circuit_breakers spec.load_balancer spec.health_checks spec.keepalive",
	},
}
