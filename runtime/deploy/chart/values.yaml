# This chart uses the value names of the emissary-ingress chart, so that its values files work here. The end of this file lists
# the values that have no effect. The chart installs neither Gateway API's CRDs nor Emissary's, and uses those that the cluster has.

# Replaces the chart's name in the names and labels of the created objects.
nameOverride: ""
# The name from which those of the created objects are derived.
fullnameOverride: ""
# The namespace of the created objects. The default is the release's.
namespaceOverride: ""
# The name of the Deployment that serves traffic.
deploymentNameOverride: ""
# The name of Chancery's container.
containerNameOverride: ""

# Keep the object names and selectors of Emissary's chart, to upgrade its release in place. null detects this during
# `helm upgrade`. Set it to true if you render with `helm template`, as Argo CD does.
replacesEmissary: null

# single: each pod runs the control plane and Envoy.
# split: the pods run only Envoy, without Kubernetes credentials, and a second Deployment runs the control plane.
mode: single

# The control plane pods of split mode. Other pod values apply to both Deployments, except hostNetwork and lifecycle.
controlPlane:
  replicaCount: 2
  resources:
    requests:
      cpu: 200m
      memory: 300Mi
    limits:
      memory: 1Gi
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: null
  # If set, replaces the top-level envRaw. Use it for credentials that the Envoy pods must not have.
  envRaw: []
  # Added to the top-level lists.
  volumes: []
  volumeMounts: []

# Further Envoy pods in split mode, each with a GatewayClass such as chancery-pool-NAME. See docs/reference/gateway-services.md#pools.
# NAME has at most 20 characters, and a pool with the value {} inherits all top-level values. A pool is never a DaemonSet.
# Its replicaCount is a fixed number of pods, unless the pool itself sets autoscaling.enabled.
# Its resources and autoscaling are merged with the top-level values, key by key.
# Its nodeSelector, tolerations, affinity, topologySpreadConstraints, priorityClassName and podDisruptionBudget replace them.
# Below service, it can replace type, loadBalancerClass, externalTrafficPolicy and loadBalancerSourceRanges, and add annotations.
# The NetworkPolicy and ServiceMonitor cover its pods, with a Prometheus job such as chancery-pool-NAME-admin.
pools: {}
#  internal:
#    replicaCount: 2
#    nodeSelector: {network: private}
#    service: {loadBalancerSourceRanges: [10.0.0.0/8]}

# The number of pods that serve traffic. It has no effect with daemonSet or autoscaling.
replicaCount: 3
# Run one pod on each node instead of a Deployment.
daemonSet: false

image:
  # The defaults are defaultImageRepository and the chart's appVersion.
  repository: ""
  tag: ""
  # A complete image reference, which replaces the repository and the tag.
  fullImageOverride: ""
  pullPolicy: IfNotPresent
defaultImageRepository: chancery
imagePullSecrets: []

# Environment variables: Emissary's settings and CHANCERY_*. Names in env are converted to upper case.
env: {}
# A list of variables, which may use valueFrom, or a template that renders to such a list.
envRaw: []

# Sets AMBASSADOR_NAMESPACE. The default is the pod's namespace.
namespace:
  name: ""

# Tenant isolation: enforce, warn or strict. If it is empty, Chancery uses enforce. CHANCERY_TENANCY in env or envRaw takes precedence.
tenancy: ""
# The platform team's namespaces in addition to Chancery's own. Their Policies and PolicyExceptions apply to all tenants.
# CHANCERY_POLICY_NAMESPACES in env or envRaw takes precedence.
platformNamespaces: []
# How teams reach the platform team, such as "#platform-help". It appears in TenantReports, and in the webhook's denials by a platform policy.
contact: ""

scope:
  # Watch only Chancery's namespace, with a Role for its objects. A small ClusterRole remains.
  singleNamespace: false

# A second Deployment and Service with a different image or environment. With mixPods, the main Service selects both Deployments.
canary:
  enabled: false
  mixPods: false
  replicaCount: 0
  image:
    repository: ""
    tag: ""
  envRaw: []

# An IngressClass, by default with Emissary's name and behavior.
ingressClassResource:
  enabled: true
  name: ambassador
  default: false
  controllerValue: getambassador.io/ingress-controller
  # The chart also creates the class "chancery". With true, it adopts new Ingresses without a class, except on GKE. null adopts none,
  # and fails an upgrade that would stop serving one. See docs/reference/ingress.md#ingresses-without-a-class.
  adoptClassless: null

# Create a GatewayClass, unless one of that name exists. `helm template` cannot detect that. Uninstalling keeps the class.
gatewayClassResource:
  # null creates it in a new release, if the cluster has Gateway API's CRDs.
  enabled: null
  # The default is "chancery", or "chancery-ID" with env.AMBASSADOR_ID.
  name: ""

# Give each Gateway its own Service, modeled on the main Service. Ignored with hostNetwork.
gatewayServices: true
# Keys of service.annotations that those Services inherit in addition to the private-network settings. A key may end in *.
gatewayServiceAnnotations: []

# A HorizontalPodAutoscaler for the pods that serve traffic.
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 5
  # There is no memory target, because every pod holds the whole configuration.
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 300}
  behavior: {}

# maxUnavailable takes precedence over minAvailable. null creates no budget, nor does minAvailable: 1 with a single replica.
# A DaemonSet gets one only with an integer in minAvailable, because Kubernetes supports no other budget for it.
podDisruptionBudget:
  minAvailable: 1

security:
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 8888
    runAsGroup: 8888
    fsGroup: 8888
    seccompProfile: {type: RuntimeDefault}
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}

dnsPolicy: ClusterFirst
hostNetwork: false

# DNS domain of the cluster's Services. If it is empty, Chancery uses the pod's search domain, and otherwise cluster.local.
# Set it if the domain is another one and the pod does not use the cluster's DNS.
clusterDomain: ""

# The URL of a forward proxy for fetching JWT keys, such as http://proxy.example.com:3128. Services of the cluster and the hosts in
# env.NO_PROXY are reached directly. For a URL with a password, set CHANCERY_JWKS_PROXY from a Secret with envRaw instead.
jwksProxy: ""

# The main Service. See docs/reference/gateway-services.md.
service:
  type: LoadBalancer
  # Apply type, loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy only to the Services of Gateways.
  # The main Service, which serves Ingresses and Mappings, is then ClusterIP, so nodePort has no effect and loadBalancerIP is rejected.
  gatewaysOnly: false
  # An entry can also set protocol, nodePort, appProtocol and the container's hostPort.
  ports:
  - name: http
    port: 80
    targetPort: 8080
  - name: https
    port: 443
    targetPort: 8443
  # Chancery adds a UDP port for each port whose target is 8443. Do not list UDP 443 in ports: most tools then damage TCP 443.
  # See docs/reference/gateway-clients.md.
  http3: false
  annotations: {}
  labels: {}
  selector: {}
  nameOverride: ""
  loadBalancerClass: ""
  loadBalancerIP: ""
  loadBalancerSourceRanges: []
  # If it is empty, a LoadBalancer gets Local, which keeps the client's address, except with replacesEmissary.
  # See docs/reference/client-address.md.
  externalTrafficPolicy: ""
  sessionAffinity: ""
  sessionAffinityConfig: {}
  externalIPs: []
  # With IPv6 or a dual-stack policy, Envoy listens on "::", which accepts both families.
  ipFamilies: []
  ipFamilyPolicy: ""

# A Service for metrics. The probes do not need it.
adminService:
  create: true
  type: ClusterIP
  port: 8877
  # A port such as 8005 serves every tenant's objects to all pods, without authentication. 0 keeps it closed, also on the pods.
  snapshotPort: 0
  nodePort: null
  annotations: {}
  loadBalancerIP: ""
  loadBalancerSourceRanges: []

# Limits the connections to the pods. It admits the ports of service.ports, of Gateways' Services and of the webhooks.
networkPolicy:
  enabled: false
  # The peers that may reach port 8877 (probes and metrics), and 8005 if it is open. Add a load balancer
  # that probes the pods on 8877. The kubelet needs no entry.
  adminFrom: []
  # Further ingress rules, such as for the port of a Listener that service.ports does not list.
  extraIngress: []

rbac:
  create: true
  # true adds the roles NAME-tenant-view and NAME-tenant-edit to Kubernetes' view, edit and admin, and false adds nothing.
  # null adds only RoutePolicies to edit and admin, and nothing with AMBASSADOR_ID, singleNamespace or replacesEmissary.
  # See docs/reference/tenants.md.
  aggregateTenantRoles: null
  # Groups that may read Gateways, RoutePolicies, Policies, PolicyExceptions and Translators in the platform's namespaces, which
  # must exist. This discloses header values, address lists, the settings of Wasm modules and every team's waived routes.
  platformReaders: []
  # The name of the roles. The default is the release's full name.
  nameOverride: ""

serviceAccount:
  create: true
  name: ""
  annotations: {}

deploymentStrategy:
  type: RollingUpdate
# The progressDeadlineSeconds of the Deployments.
progressDeadlines:
  ambassador: 600
restartPolicy: ""
# Must exceed CHANCERY_SHUTDOWN_DELAY (30s) plus CHANCERY_SHUTDOWN_GRACE (30s). Unless you set that delay, the chart raises a shorter period.
terminationGracePeriodSeconds: 65
lifecycle: {}

initContainers: []
# Further containers of the pods.
sidecarContainers: []
volumes: []
volumeMounts: []
# Templates that render to additional list items.
volumesRaw: ""
volumeMountsRaw: ""

# Probe settings other than httpGet.
livenessProbe:
  periodSeconds: 5
  timeoutSeconds: 2
  failureThreshold: 3
readinessProbe:
  periodSeconds: 3
  timeoutSeconds: 2
# Allows for a slow API server at startup.
startupProbe:
  periodSeconds: 2
  failureThreshold: 30

podLabels: {}
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "8877"
  prometheus.io/path: /metrics
deploymentLabels: {}
deploymentAnnotations: {}

# The limit suits 2,000 hosts that share a certificate, but not as many certificates. docs/performance.md#sizing has the figures.
resources:
  requests:
    cpu: 200m
    memory: 300Mi
  limits:
    memory: 1536Mi

# Do not end idle connections and large or silent streams when Envoy's heap is full, and reject requests at 98% of its limit.
# One team can then fill the heap for all. See docs/performance.md#when-one-team-fills-the-heap.
keepStalledStreams: false

priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
# null spreads the pods over zones and nodes, as far as the cluster has them. [] sets no constraints.
topologySpreadConstraints: null

# Settings for all listeners, which go into the ConfigMap chancery-defaults. An edit restarts no pod. See docs/reference/defaults.md.
defaults: {}
#  tracing: {url: "http://otel-collector.monitoring:4317", percent: 5}
#  accessLog: {format: JSON, level: Errors}
#  rateLimitServer: {url: "http://ratelimit.chancery:8081", domain: gateway}

# Client settings of the listeners for Ingresses, which go into the same ConfigMap.
ingressClientSettings: {}
#  trustedProxies: [10.0.0.0/24]

# Manifests to read in addition to the cluster's objects (AMBASSADOR_CONFIG_DIR). They need no CRDs. An edit restarts the pods.
ambassadorConfig: ""

# Serves the Ingresses of ingress-nginx with their annotations. See docs/reference/ingress-nginx.md.
ingressNginx:
  enabled: false
  # The IngressClasses to adopt. Only the default can be combined with the variable CHANCERY_ADOPT_INGRESS_CLASSES.
  classes: [nginx]
  # Apply the annotation ssl-passthrough.
  sslPassthrough: false
  # The controller's --default-ssl-certificate, as namespace/name.
  defaultCertificate: ""
  # Namespaces whose Secrets the annotations of any Ingress may name.
  secretNamespaces: []
  # Entries of the ingress-nginx ConfigMap.
  config: {}

# Applies the policies, Backends and HTTPRouteFilters of Envoy Gateway. See docs/reference/envoy-gateway.md.
envoyGateway:
  enabled: false
  # The GatewayClasses of Envoy Gateway to adopt, such as [eg].
  # The admission webhook receives SecurityPolicies and BackendTrafficPolicies once no class is adopted.
  classes: []
  # Endpoints that replace OIDC discovery: {ISSUER: {authorizationUrl: URL, tokenUrl: URL}}. An entry can also have endSessionUrl.
  issuers: {}
  # The client ID for an oidc.clientIDRef that Chancery cannot read: {NAMESPACE/SECRET: ID}.
  clientIds: {}
  # The EnvoyExtensionPolicies and EnvoyPatchPolicies that limit no access, as NAMESPACE/NAME. Any other one closes its routes.
  harmlessExtensions: []

# The Module resource "ambassador". Every key except "enabled" goes into spec.config. It is not created if one is already in use.
module:
  # null creates it if the cluster has Emissary's CRDs. Without them, any other key that you set fails the installation.
  enabled: null
  diagnostics:
    enabled: false
    # Serve the diagnostics page, which shows every tenant's routes, to other machines on port 8877.
    allow_non_local: false

# Listeners for HTTP on 8080 and HTTPS on 8443.
createDefaultListeners: false
# Create the Namespace object, unless it has another owner.
createNamespace: false

# Create Emissary's KubernetesEndpointResolver or ConsulResolver for Mappings.
resolvers:
  endpoint:
    create: false
    name: endpoint
  consul:
    create: false
    name: consul-dc1
    spec: {}

metrics:
  # A ServiceMonitor for the Prometheus operator. Its selector holds the labels by which Prometheus selects it.
  serviceMonitor:
    enabled: false
    interval: ""
    scrapeTimeout: ""
    # URL parameters of the scrape. {usedonly: ["true"]} omits the statistics that Envoy has never updated.
    params: {}
    metricRelabelings: []
    selector: {}
  # monitoring/alerts.yaml as a PrometheusRule.
  prometheusRule:
    enabled: false
    labels: {}
    # Add monitoring/tenant-alerts.yaml: the alerts about one tenant, with the labels audience and tenant.
    tenantAlerts: false
    # The URL of your copy of docs/reference/alerts.md. An alert's runbook_url adds "#" and its name in lower case.
    runbookURL: ""
  # monitoring/dashboard.json in a ConfigMap, for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}
    # The dashboard's URL in your Grafana. The diagnostics page links to it where it has no request counts, as in split mode.
    url: ""

# Name the tenant, route and rejecting guard of each request in a JSON access log and in spans, and count requests by tenant.
# See docs/reference/monitoring.md.
trafficAttribution: false

# Count the requests of each route, and measure their duration. See docs/reference/monitoring.md for the cost.
routeMetrics: false

# Make each Envoy prefer the endpoints in its own zone, for Services with a trafficDistribution. See docs/reference/backends.md.
zoneRouting: false

# Serve Ingresses and Mappings to a load balancer that sends no TLS server name. See docs/guides/load-balancer.md.
serveWithoutSNI: false

# A pod for `helm test` that checks readiness.
test:
  enabled: false
  image: busybox

# The admission webhook checks objects when they are applied. It rejects invalid ones, except for a new guard.
admissionWebhook:
  create: true
  # While the webhook is unreachable, Ignore stores objects without a review. Fail rejects creations and updates outside the
  # platform's namespaces and kube-system. See docs/reference/admission-webhook.md.
  failurePolicy: Ignore

# Chancery's own CRDs, in the group chancery.dev. Uninstalling keeps them and their objects. CRDs that were applied by hand or
# belong to another release are not changed.
ownDefinitions:
  create: true

# Deny the deletion of Chancery's namespace and of its own CRDs while the release is installed. Either would delete guards while
# their routes are served. This has no effect before Kubernetes 1.30.
deletionProtection: true

# Serve Emissary's conversion webhook from Chancery's pods instead of the emissary-apiext Deployment. Only one release in a
# cluster can enable it. The CRDs must use webhook conversion: kubectl apply -f apiext.yaml -l app.kubernetes.io/component=crds.
# Chancery then points them to its Service. A conversion request can fail at the moment a pod exits. emissary-apiext avoids
# this by leaving its Service first.
apiext:
  inProcess: false

# The names of Secrets in the pods' namespace, for the sources in env.CHANCERY_POLICIES. See docs/guides/policy-registry.md.
# In split mode, only the control plane mounts them.
policySources:
  # A pull secret of the type kubernetes.io/dockerconfigjson, for oci:// sources.
  pullSecret: ""
  # Its key "bearer-token" is the bearer token for HTTP sources.
  tokenSecret: ""
  # Its key "ca.crt" has further CAs, which also apply to the sources of Wasm modules. A change needs a restart of the pods.
  caSecret: ""
  # Its key "keys.pem" has the public keys. Every source must then be signed with one of them.
  keySecret: ""

# A change of policies, Tenants or translators needs a confirmation if it would stop more than this percentage of the served routes.
# 0 allows no route to stop, and null turns the check off. See docs/reference/rollouts.md.
maxWithdrawnPercent: 10

# Custom kinds that Wasm modules read. The chart grants read access to them and sends them to the admission webhook, so that a
# Wasm module can reject them. `status: true` also permits the conditions of a Translator's grant.status. See docs/reference/wasm-modules.md.
moduleKinds: []
# - apiGroup: pages.example.com
#   resources: [maintenancepages, redirectlists]

# These emissary-ingress values have no effect:
# - adminService.goPluginMetricsPort, agent, barePod, deploymentTool, docker, progressDeadlines.agent, redis, service.port
# - prometheusExporter: use metrics or podAnnotations
# - rbac.podSecurityPolicies, security.podSecurityPolicy: Kubernetes has removed PodSecurityPolicy
# - securityContext: use security.podSecurityContext
# - service.portsRaw: use service.ports
# - serviceAccount.extra: use serviceAccount.annotations
# - waitForApiext: Chancery watches each kind as soon as its CRD exists
