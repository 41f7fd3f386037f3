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
  # The number of control plane pods. With more than one, and a podDisruptionBudget, at most one is evicted at a time.
  replicaCount: 2
  resources:
    requests:
      # The CPU request of a control plane pod. The top-level resources do not apply to it.
      cpu: 200m
      # The memory request of a control plane pod.
      memory: 300Mi
    limits:
      # The memory limit of a control plane pod.
      memory: 1Gi
  # The node labels that these pods require. The top-level nodeSelector does not apply to them.
  nodeSelector: {}
  # The taints that these pods tolerate. The top-level tolerations do not apply to them.
  tolerations: []
  # The affinity rules of these pods. The top-level affinity does not apply to them.
  affinity: {}
  # null spreads these pods over zones and nodes, whatever the top-level value is. [] sets no constraints.
  topologySpreadConstraints: null
  # If set, replaces the top-level envRaw. Use it for credentials that the Envoy pods must not have.
  envRaw: []
  # Volumes of these pods, in addition to the top-level volumes.
  volumes: []
  # Mounts of the control plane's container, in addition to the top-level volumeMounts.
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
  # The repository of Chancery's image. The default is defaultImageRepository.
  repository: ""
  # The image's tag. The default is the chart's appVersion.
  tag: ""
  # A complete image reference, which replaces the repository and the tag.
  fullImageOverride: ""
  # The imagePullPolicy of Chancery's container.
  pullPolicy: IfNotPresent
# The repository to use if image.repository is empty.
defaultImageRepository: chancery
# The Secrets for pulling the pods' images, such as [{name: registry}].
imagePullSecrets: []

# Environment variables of Chancery's container, such as CHANCERY_LOG_LEVEL. Names are converted to upper case. See
# docs/reference/settings.md.
env: {}
# A list of variables, which may use valueFrom, or a template that renders to such a list.
envRaw: []

namespace:
  # The namespace that Chancery treats as its own (AMBASSADOR_NAMESPACE). The default is the pod's namespace.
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

# A second Deployment and Service with a different image or environment.
canary:
  # Create the canary's Deployment and Service, whose names end in -canary.
  enabled: false
  # Let the main Service select the canary's pods too.
  mixPods: false
  # The number of canary pods.
  replicaCount: 0
  image:
    # The repository of the canary's image. The default is image.repository. image.fullImageOverride does not apply.
    repository: ""
    # The tag of the canary's image. The default is image.tag.
    tag: ""
  # If set, replaces the top-level envRaw in the canary's pods.
  envRaw: []

# An IngressClass, by default with Emissary's name and behavior.
ingressClassResource:
  # Create this class and the class "chancery", unless they exist. With env.AMBASSADOR_ID, only this class is created.
  enabled: true
  # The name of the class.
  name: ambassador
  # Mark it as the cluster's default class, which Kubernetes gives to new Ingresses without a class.
  default: false
  # The spec.controller of the class. See docs/reference/ingress.md.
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
  # Create the autoscaler, which replaces replicaCount. It has no effect with daemonSet.
  enabled: false
  # The lowest number of pods.
  minReplicas: 2
  # The highest number of pods.
  maxReplicas: 5
  # The autoscaler's targets. There is no memory target, because every pod holds the whole configuration.
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 300}
  # The autoscaler's spec.behavior, which limits how fast it scales up and down.
  behavior: {}

# maxUnavailable takes precedence over minAvailable. null creates no budget, nor does minAvailable: 1 with a single replica.
# A DaemonSet gets one only with an integer in minAvailable, because Kubernetes supports no other budget for it.
podDisruptionBudget:
  # The number or percentage of the pods that serve traffic that must remain available during an eviction.
  minAvailable: 1

security:
  # The securityContext of the pods. It can have any of Kubernetes' fields.
  podSecurityContext:
    # Do not start a container that would run as root.
    runAsNonRoot: true
    # The user ID of the containers' processes.
    runAsUser: 8888
    # The primary group ID of the containers' processes.
    runAsGroup: 8888
    # The group ID that owns the pod's volumes.
    fsGroup: 8888
    # The seccomp profile, which limits the system calls of the containers.
    seccompProfile: {type: RuntimeDefault}
  # The securityContext of Chancery's container. It can have any of Kubernetes' fields.
  containerSecurityContext:
    # Let a process gain more privileges than its parent.
    allowPrivilegeEscalation: false
    # Mount the image read-only. /tmp and /var/lib/chancery are writable volumes.
    readOnlyRootFilesystem: true
    # The Linux capabilities to add and to drop.
    capabilities: {drop: [ALL]}

# The pods' dnsPolicy. In split mode with hostNetwork, the Envoy pods get ClusterFirstWithHostNet in place of ClusterFirst.
dnsPolicy: ClusterFirst
# Run the pods that serve traffic in the node's network. Gateways then get no Services of their own.
hostNetwork: false

# DNS domain of the cluster's Services. If it is empty, Chancery uses the pod's search domain, and otherwise cluster.local.
# Set it if the domain is another one and the pod does not use the cluster's DNS.
clusterDomain: ""

# The URL of a forward proxy for fetching JWT keys, such as http://proxy.example.com:3128. Services of the cluster and the hosts in
# env.NO_PROXY are reached directly. For a URL with a password, set CHANCERY_JWKS_PROXY from a Secret with envRaw instead.
jwksProxy: ""

# The main Service. See docs/reference/gateway-services.md.
service:
  # The type of the Service: LoadBalancer, NodePort or ClusterIP.
  type: LoadBalancer
  # Apply type, loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy only to the Services of Gateways. The main
  # Service, which serves Ingresses, is then ClusterIP, so nodePort has no effect and loadBalancerIP is rejected.
  gatewaysOnly: false
  # The Service's ports, each with its targetPort in the pods. An entry can also set protocol, nodePort, appProtocol and the
  # container's hostPort.
  ports:
  - name: http
    port: 80
    targetPort: 8080
  - name: https
    port: 443
    targetPort: 8443
  # Chancery adds a UDP port for each port whose target is 8443. Do not list UDP 443 in ports: most tools then damage TCP 443.
  # See docs/reference/gateway-clients.md#http3.
  http3: false
  # Annotations of the Service, such as the settings of a cloud's load balancer. See also gatewayServiceAnnotations.
  annotations: {}
  # Further labels of the Service.
  labels: {}
  # If set, replaces the selector of the main and admin Services. The pods that serve traffic get these labels.
  selector: {}
  # The name of the Service. The default is the release's full name.
  nameOverride: ""
  # The load balancer implementation to use in place of the cluster's default.
  loadBalancerClass: ""
  # The address to request for the load balancer, if its provider supports this field.
  loadBalancerIP: ""
  # The client CIDR ranges that the load balancer admits. An empty list admits all.
  loadBalancerSourceRanges: []
  # If it is empty, a LoadBalancer gets Local, which keeps the client's address, except with replacesEmissary, or with AWS's PROXY
  # protocol and instance targets. It is required beside an annotation that shares the address. See docs/reference/client-address.md#client-ip-address.
  externalTrafficPolicy: ""
  # ClientIP sends the connections of one client address to the same pod.
  sessionAffinity: ""
  # The duration of that affinity, such as {clientIP: {timeoutSeconds: 600}}.
  sessionAffinityConfig: {}
  # Further addresses at which the nodes accept the Service's traffic.
  externalIPs: []
  # The Service's IP families, such as [IPv6]. With IPv6 or a dual-stack policy, Envoy listens on "::", which accepts both families.
  ipFamilies: []
  # SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""

# A Service for metrics. The probes do not need it.
adminService:
  # Create the Service, whose name ends in -admin. metrics.serviceMonitor and the pod of helm test need it.
  create: true
  # The type of the Service. NodePort and LoadBalancer expose the metrics outside the cluster.
  type: ClusterIP
  # The Service's port for the pods' port 8877.
  port: 8877
  # A port such as 8005 serves every tenant's objects to all pods, without authentication. 0 keeps it closed, also on the pods.
  snapshotPort: 0
  # The node port for that port, if the type is NodePort. null lets Kubernetes choose.
  nodePort: null
  # Annotations of the Service.
  annotations: {}
  # The address to request, if the type is LoadBalancer.
  loadBalancerIP: ""
  # The client CIDR ranges to admit, if the type is LoadBalancer. An empty list admits all.
  loadBalancerSourceRanges: []

# Limits the connections to the pods. It admits the ports of service.ports, of Gateways' Services and of the webhooks.
networkPolicy:
  # Create the NetworkPolicy. It does not limit outgoing connections.
  enabled: false
  # The peers that may reach port 8877 (probes and metrics), and 8005 if it is open. Add a load balancer
  # that probes the pods on 8877. The kubelet needs no entry.
  adminFrom: []
  # Further ingress rules, such as for a listener's port that service.ports does not list.
  extraIngress: []

rbac:
  # Create the roles and bindings of Chancery, of tenants and of platformReaders.
  create: true
  # true adds the roles NAME-tenant-view and NAME-tenant-edit to Kubernetes' view, edit and admin, and false adds nothing.
  # null adds only RoutePolicies to edit and admin, and nothing with AMBASSADOR_ID, singleNamespace or replacesEmissary.
  # See docs/guides/tenants.md.
  aggregateTenantRoles: null
  # Groups that may read Gateways, RoutePolicies, Policies, PolicyExceptions and Translators in the platform's namespaces, which
  # must exist. This discloses header values, address lists, the settings of Wasm modules and every team's waived routes.
  platformReaders: []
  # The name of the roles. The default is the release's full name.
  nameOverride: ""

serviceAccount:
  # Create Chancery's ServiceAccount, and in split mode a second one without a token for the Envoy pods.
  create: true
  # The name of Chancery's ServiceAccount. The default is the release's full name, or "default" if create is false.
  name: ""
  # Annotations of that ServiceAccount, if the chart creates it.
  annotations: {}

# The strategy of the Deployment that serves traffic, or the updateStrategy of the DaemonSet. It can also have rollingUpdate.
deploymentStrategy:
  # RollingUpdate, Recreate (only for a Deployment) or OnDelete (only for a DaemonSet).
  type: RollingUpdate
progressDeadlines:
  # The progressDeadlineSeconds of the Deployments, after which Kubernetes reports a rollout without progress as failed.
  ambassador: 600
# The pods' restartPolicy. Kubernetes accepts only Always, which is its default.
restartPolicy: ""
# Must exceed CHANCERY_SHUTDOWN_DELAY (30s) plus CHANCERY_SHUTDOWN_GRACE (30s). Unless you set that delay, the chart raises a shorter period.
terminationGracePeriodSeconds: 65
# The postStart and preStop hooks of the container that serves traffic.
lifecycle: {}

# Containers that run before Chancery starts.
initContainers: []
# Further containers of the pods.
sidecarContainers: []
# Further volumes of the pods.
volumes: []
# Further mounts of Chancery's container.
volumeMounts: []
# A template that renders to further items of volumes.
volumesRaw: ""
# A template that renders to further items of volumeMounts.
volumeMountsRaw: ""

# The liveness probe's settings other than httpGet. null removes the probe.
livenessProbe:
  # The seconds between two checks.
  periodSeconds: 5
  # The seconds after which a check fails.
  timeoutSeconds: 2
  # The number of consecutive failures after which the container is restarted.
  failureThreshold: 3
# The readiness probe's settings other than httpGet. null removes the probe.
readinessProbe:
  # The seconds between two checks.
  periodSeconds: 3
  # The seconds after which a check fails.
  timeoutSeconds: 2
# The startup probe's settings other than httpGet. It allows for a slow API server at startup. null removes the probe.
startupProbe:
  # The seconds between two checks.
  periodSeconds: 2
  # The number of failures after which a container that has not started is restarted.
  failureThreshold: 30

# Further labels of the pods.
podLabels: {}
# Annotations of the pods. The defaults are for a Prometheus that discovers pods by their annotations.
podAnnotations:
  # Whether that Prometheus scrapes the pods.
  prometheus.io/scrape: "true"
  # The port of the metrics.
  prometheus.io/port: "8877"
  # The path of the metrics.
  prometheus.io/path: /metrics
# Further labels of the Deployments or the DaemonSet, but not of their pods.
deploymentLabels: {}
# Annotations of the Deployments or the DaemonSet, but not of their pods.
deploymentAnnotations: {}

# The limit suits 2,000 hosts that share a certificate, but not as many certificates. docs/performance.md#sizing has the figures.
resources:
  requests:
    # The CPU request of the container that serves traffic. The autoscaler's utilization target is a percentage of it.
    cpu: 200m
    # The memory request of that container.
    memory: 300Mi
  limits:
    # The memory limit of that container. By default, Envoy's heap may use three quarters of it.
    memory: 1536Mi

# Do not end idle connections and large or silent streams when Envoy's heap is full, and reject requests at 98% of its limit.
# One team can then fill the heap for all. See docs/performance.md#when-one-team-fills-the-heap.
keepStalledStreams: false

# The PriorityClass of the pods.
priorityClassName: ""
# The node labels that the pods that serve traffic require.
nodeSelector: {}
# The taints that the pods that serve traffic tolerate.
tolerations: []
# The affinity rules of the pods that serve traffic.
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

# Serves the Ingresses of ingress-nginx with their annotations. See docs/guides/ingress-nginx-migration.md.
ingressNginx:
  # Load the image's Wasm module for the annotations, and adopt the classes.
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

# Applies the policies, Backends and HTTPRouteFilters of Envoy Gateway. See docs/guides/envoy-gateway-migration.md.
envoyGateway:
  # Load the image's Wasm module for these kinds, and grant read access to them.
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

# Emissary's Module resource "ambassador". Every key except "enabled" goes into spec.config. It is not created if one is already in
# use.
module:
  # null creates it if the cluster has Emissary's CRDs. Without them, any other key that you set fails the installation.
  enabled: null
  diagnostics:
    # Add a route to the diagnostics page on the traffic ports. The page shows every tenant's routes.
    enabled: false
    # Serve the diagnostics page, which shows every tenant's routes, to other machines on port 8877.
    allow_non_local: false

# Create Emissary's Listeners for HTTP on 8080 and HTTPS on 8443, which Mappings need. Ingresses and Gateways do not need them.
createDefaultListeners: false
# Create the Namespace object, unless it has another owner.
createNamespace: false

# Create Emissary's KubernetesEndpointResolver or ConsulResolver for Mappings.
resolvers:
  endpoint:
    # Create a KubernetesEndpointResolver, unless one of that name exists.
    create: false
    # Its name, for the field resolver of a Mapping.
    name: endpoint
  consul:
    # Create a ConsulResolver, unless one of that name exists.
    create: false
    # Its name, for the field resolver of a Mapping.
    name: consul-dc1
    # Its spec, such as {address: "consul-server:8500", datacenter: dc1}.
    spec: {}

metrics:
  # A ServiceMonitor for the Prometheus operator.
  serviceMonitor:
    # Create the ServiceMonitor. It needs the operator's CRDs and adminService.create.
    enabled: false
    # The time between two scrapes, such as 30s. The default is that of Prometheus.
    interval: ""
    # The time limit of a scrape, such as 10s. The default is that of Prometheus.
    scrapeTimeout: ""
    # URL parameters of the scrape. {usedonly: ["true"]} omits the statistics that Envoy has never updated.
    params: {}
    # Rules that drop or relabel series before Prometheus stores them.
    metricRelabelings: []
    # Labels of the ServiceMonitor, by which Prometheus selects it.
    selector: {}
  # monitoring/alerts.yaml as a PrometheusRule.
  prometheusRule:
    # Create the PrometheusRule. It needs the Prometheus operator's CRDs.
    enabled: false
    # Labels of the PrometheusRule, by which Prometheus selects it.
    labels: {}
    # Add monitoring/tenant-alerts.yaml: the alerts about one tenant, with the labels audience and tenant.
    tenantAlerts: false
    # The URL of your copy of docs/reference/alerts.md. An alert's runbook_url adds "#" and its name in lower case.
    runbookURL: ""
  # monitoring/dashboard.json in a ConfigMap, for Grafana's dashboard sidecar.
  dashboard:
    # Create the ConfigMap.
    enabled: false
    # Labels of the ConfigMap, by which the sidecar finds it.
    labels: {grafana_dashboard: "1"}
    # The dashboard's URL in your Grafana. The diagnostics page links to it where it has no request counts, as in split mode.
    url: ""

# Name the tenant, route and rejecting guard of each request in a JSON access log and in spans, and count requests by tenant.
# See docs/reference/monitoring.md.
trafficAttribution: false

# Count the requests of each route, and measure their duration. See docs/reference/monitoring.md#route-metrics for the cost.
routeMetrics: false

# Make each Envoy prefer the endpoints in its own zone, for Services with a trafficDistribution. See docs/reference/backends.md#keep-traffic-in-its-zone.
zoneRouting: false

# Serve the hosts outside Gateways, such as those of Ingresses, to a load balancer that sends no TLS server name. See docs/reference/client-address.md#https-without-a-server-name.
serveWithoutSNI: false

# A pod for `helm test` that checks readiness.
test:
  # Add the pod to the release. It needs adminService.create.
  enabled: false
  # The pod's image, which must have wget.
  image: busybox

# The admission webhook checks objects when they are applied. It rejects invalid ones, except for a new guard.
admissionWebhook:
  # Run the webhook on port 9443, and register it with the API server.
  create: true
  # While the webhook is unreachable, Ignore stores objects without a review. Fail rejects creations and updates outside the
  # platform's namespaces and kube-system, and a Policy that can remove routes. See docs/reference/admission-webhook.md.
  failurePolicy: Ignore
  # Also review new and edited Services outside the platform's namespaces and kube-system, with the policies that name Service in
  # match.kinds. failurePolicy then applies to them too.
  services: false

# Chancery's own CRDs, in the group chancery.dev. Uninstalling keeps them and their objects. CRDs that were applied by hand or
# belong to another release are not changed.
ownDefinitions:
  # Install and upgrade the CRDs with the release.
  create: true

# Deny the deletion of Chancery's namespace and of its own CRDs while the release is installed. Either would delete guards while
# their routes are served. With envoyGateway.enabled, this covers the CRDs that the Wasm module reads too. It has no effect before
# Kubernetes 1.30.
deletionProtection: true

# Serve Emissary's conversion webhook from Chancery's pods instead of the emissary-apiext Deployment. Only one release in a
# cluster can enable it. The CRDs must use webhook conversion: kubectl apply -f apiext.yaml -l app.kubernetes.io/component=crds.
# Chancery then points them to its Service. A conversion request can fail at the moment a pod exits. emissary-apiext avoids
# this by leaving its Service first.
apiext:
  # Run the conversion webhook on port 9444, behind the Service chancery-apiext.
  inProcess: false

# The names of Secrets in the pods' namespace, for the sources in env.CHANCERY_POLICIES. See docs/reference/policy-sources.md.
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
# 0 allows no route to stop, and null turns the check off. See docs/guides/guardrails.md.
maxWithdrawnPercent: 10

# Custom kinds that Wasm modules read. The chart grants read access to them and sends them to the admission webhook, so that a
# Wasm module can reject them. `status: true` also permits the conditions of a Translator's grant.status. See docs/guides/wasm-modules.md.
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
