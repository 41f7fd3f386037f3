# Keep the backend's Server header
#
# By default, Envoy overwrites the header with [`serverName`](docs/reference/defaults.md#settings-for-all-listeners).
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: server-header, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/serverHeaderTransformation]
  source:
    rego: |
      package chancery.translate.server_header

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": "PASS_THROUGH"} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/serverHeaderTransformation", [i, j])
      }
