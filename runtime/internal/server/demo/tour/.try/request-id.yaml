# .try/request-id.yaml
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: request-id, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/alwaysSetRequestIdInResponse]
  source:
    rego: |
      package chancery.translate.request_id

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": true} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/alwaysSetRequestIdInResponse", [i, j])
      }
