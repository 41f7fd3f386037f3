# DNS refresh
#
# Envoy resolves the name of a backend, such as an ExternalName Service, every 30 seconds instead of every 5.
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: dns-refresh, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/clusterType/typedConfig/dnsRefreshRate]
  source:
    rego: |
      package chancery.translate.dns_refresh

      import rego.v2

      mutate contains {"op": "set", "path": "/clusterType/typedConfig/dnsRefreshRate", "value": "30s"} if {
        input.object.clusterType.name == "envoy.cluster.dns"
        not is_guard_server
      }

      is_guard_server if regex.match(`^guard_.+__`, input.object.altStatName)
      is_guard_server if input.origins[_].kind == "AuthService"
