# A limit for open connections
#
# Each Envoy closes the connections above the limit. It counts them for each filter chain, which is usually one clear-text port or one certificate.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: connection-limit, namespace: chancery}
spec:
  priority: -2
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters]
  source:
    rego: |
      package chancery.translate.connection_limit

      import rego.v2

      mutate contains {"op": "insert", "path": sprintf("/filterChains/%d/filters/0", [i]), "value": [limit]} if {
        input.object.filterChains[i]
      }

      limit := {"name": "envoy.filters.network.connection_limit", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.filters.network.connection_limit.v3.ConnectionLimit",
        "statPrefix": "clients",
        "maxConnections": 10000,
      }}
