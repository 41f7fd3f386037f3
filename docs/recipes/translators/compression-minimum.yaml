# A minimum size for compression
#
# Routes with a RoutePolicy's `compression` send smaller responses without gzip or Brotli. Envoy's default is 30 bytes.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: compression-minimum, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/httpFilters/*/typedConfig/responseDirectionConfig]
  source:
    rego: |
      package chancery.translate.compression_minimum

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": 1024} if {
        startswith(input.object.filterChains[i].filters[j].typedConfig.httpFilters[k].name, "chancery.compress.")
        filter := sprintf("/filterChains/%d/filters/%d/typedConfig/httpFilters/%d", [i, j, k])
        path := concat("/", [filter, "typedConfig/responseDirectionConfig/commonConfig/minContentLength"])
      }
