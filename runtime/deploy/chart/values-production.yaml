# Settings for a gateway that untrusted teams share. Put your own values after this file:
#   helm upgrade --install chancery runtime/deploy/chart -f runtime/deploy/chart/values-production.yaml -f values.yaml
# For an existing installation, read "Production settings" in docs/guides/production.md first, because these values can stop routes.

# A namespace needs a Tenant to serve routes.
tenancy: strict

env:
  # Read Secrets only in Chancery's namespace, and in those with the RoleBinding chancery-secrets. Create the bindings first.
  CHANCERY_CERTS_SINGLE_NAMESPACE: "true"
  # Do not apply the Tenants and policies that are annotated for another installation. The guards of RoutePolicies still apply.
  CHANCERY_IGNORE_OTHER_INSTALLATIONS: "true"

# A JSON access log, span attributes and metrics that name each request's tenant and route.
trafficAttribution: true

networkPolicy:
  enabled: true
  # Replace this with the pods that scrape metrics.
  adminFrom:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: monitoring}

# With metrics.serviceMonitor.enabled, omit the statistics that Envoy has never updated.
metrics:
  serviceMonitor:
    params: {usedonly: ["true"]}
