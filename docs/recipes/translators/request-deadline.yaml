# A deadline for receiving a request
#
# A client that has not sent its whole request in time gets 408. The timer stops when the response begins, so a WebSocket or a gRPC stream that has had a response stays open.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: request-deadline, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/requestTimeout]
  source:
    rego: |
      package chancery.translate.request_deadline

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": "300s"} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/requestTimeout", [i, j])
      }
