# HTTP/2 windows and streams
#
# Smaller windows limit the memory that one client can make Envoy use.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: http2-windows, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/http2ProtocolOptions]
  source:
    rego: |
      package chancery.translate.http2_windows

      import rego.v2

      settings := {"maxConcurrentStreams": 50, "initialStreamWindowSize": 131072, "initialConnectionWindowSize": 1048576}

      mutate contains {"op": "set", "path": path, "value": value} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        some key, value in settings
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/http2ProtocolOptions/%s", [i, j, key])
      }
