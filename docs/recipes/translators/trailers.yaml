# Forward HTTP/1 trailers
#
# Envoy drops the trailers of HTTP/1 messages by default. This recipe forwards them to and from [clusters with HTTP options](docs/guides/translator-recipes.md#backends). Guards do not read trailers, so backends must not trust them.
#
# **Drains:** client connections and backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: trailers, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/httpProtocolOptions/enableTrailers]
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/typedExtensionProtocolOptions/*/explicitHttpConfig/httpProtocolOptions/enableTrailers]
  source:
    rego: |
      package chancery.translate.trailers

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": true} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/httpProtocolOptions/enableTrailers", [i, j])
      }

      mutate contains {"op": "set", "path": path, "value": true} if {
        not is_guard_server
        input.object.typedExtensionProtocolOptions[name].explicitHttpConfig.httpProtocolOptions
        path := sprintf("/typedExtensionProtocolOptions/%s/explicitHttpConfig/httpProtocolOptions/enableTrailers", [name])
      }

      is_guard_server if regex.match(`^guard_.+__`, input.object.altStatName)
      is_guard_server if input.origins[_].kind == "AuthService"
