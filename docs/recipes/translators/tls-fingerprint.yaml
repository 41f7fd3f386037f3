# A TLS fingerprint for backends
#
# Backends get the JA4 fingerprint of the client's TLS library in `x-ja4`, for bot detection. A client's own `x-ja4` is removed, also in clear text.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: tls-fingerprint, namespace: chancery}
spec:
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/listenerFilters/*/typedConfig/enableJa4Fingerprinting]
    - kind: xds/envoy.config.route.v3.RouteConfiguration
      fields: [/requestHeadersToRemove, /requestHeadersToAdd]
  source:
    rego: |
      package chancery.translate.tls_fingerprint

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": true} if {
        input.object.listenerFilters[i].name == "envoy.filters.listener.tls_inspector"
        path := sprintf("/listenerFilters/%d/typedConfig/enableJa4Fingerprinting", [i])
      }

      mutate contains {"op": "set", "path": path, "value": value} if {
        input.kind == "xds/envoy.config.route.v3.RouteConfiguration"
        some path, value in {
          "/requestHeadersToRemove/-": "x-ja4",
          "/requestHeadersToAdd/-": {"header": {"key": "x-ja4", "value": "%TLS_JA4_FINGERPRINT%"}},
        }
      }
