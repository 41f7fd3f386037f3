# Requests per client connection
#
# Envoy closes a connection after this many requests, so that busy clients spread over new pods.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: client-requests, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/commonHttpProtocolOptions/maxRequestsPerConnection]
  source:
    rego: |
      package chancery.translate.client_requests

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": 1000} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/commonHttpProtocolOptions/maxRequestsPerConnection", [i, j])
      }
