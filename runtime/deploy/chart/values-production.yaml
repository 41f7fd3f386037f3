# Settings for a gateway that untrusted teams share. Put your own values after this file:
#   helm upgrade --install chancery runtime/deploy/chart -f runtime/deploy/chart/values-production.yaml -f values.yaml
# For an existing installation, read "Production settings" in docs/reference/install.md first, because these values can stop routes.

# A namespace needs a Tenant to serve routes.
tenancy: strict

env:
  # Do not apply the Tenants and policies that are annotated for another installation.
  CHANCERY_IGNORE_OTHER_INSTALLATIONS: "true"
  # Create Envoy's traffic statistics of a backend with its first request, which saves memory for idle backends.
  CHANCERY_DEFER_BACKEND_STATS: "true"

# Hold a change of policies or Wasm modules that would stop more than a tenth of the routes.
maxWithdrawnPercent: 10

# A JSON access log, span attributes and metrics that name each request's tenant and route.
trafficAttribution: true

networkPolicy:
  enabled: true
  # Replace this with the pods that scrape metrics.
  adminFrom:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: monitoring}

# With autoscaling.enabled, follow only CPU. Every pod holds the whole configuration, so more pods do not lower its memory.
autoscaling:
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 300}

# With metrics.serviceMonitor.enabled, omit the statistics that Envoy has never updated.
metrics:
  serviceMonitor:
    params: {usedonly: ["true"]}

# Spread the pods of each ReplicaSet over zones and nodes. A cluster with fewer of them still schedules every pod.
topologySpreadConstraints: &spread
- topologyKey: topology.kubernetes.io/zone
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector: &pods
    matchExpressions: [{key: app.kubernetes.io/instance, operator: Exists}]
  matchLabelKeys: [pod-template-hash]
- topologyKey: kubernetes.io/hostname
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector: *pods
  matchLabelKeys: [pod-template-hash]

controlPlane:
  topologySpreadConstraints: *spread
