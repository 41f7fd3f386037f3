# Keep the case of header names
#
# Envoy writes HTTP/1 header names in lower case, which some old programs do not accept. This recipe keeps their case in both directions, for [clusters with HTTP options](docs/guides/translator-recipes.md#backends).
#
# **Drains:** client connections and backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: header-case, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/httpProtocolOptions/headerKeyFormat]
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/typedExtensionProtocolOptions/*/explicitHttpConfig/httpProtocolOptions/headerKeyFormat]
  source:
    rego: |
      package chancery.translate.header_case

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": format} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/httpProtocolOptions/headerKeyFormat", [i, j])
      }

      mutate contains {"op": "set", "path": path, "value": format} if {
        not is_guard_server
        input.object.typedExtensionProtocolOptions[name].explicitHttpConfig.httpProtocolOptions
        path := sprintf("/typedExtensionProtocolOptions/%s/explicitHttpConfig/httpProtocolOptions/headerKeyFormat", [name])
      }

      is_guard_server if regex.match(`^guard_.+__`, input.object.altStatName)
      is_guard_server if input.origins[_].kind == "AuthService"

      format := {"statefulFormatter": {"name": "preserve_case", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.http.header_formatters.preserve_case.v3.PreserveCaseFormatterConfig",
      }}}
