# Remove a header before routing
#
# A RoutePolicy changes request headers after routing and guards. This recipe removes one before both, so **a rule or a guard that matches the header no longer applies**. Never remove `x-forwarded-for` here.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: early-headers, namespace: chancery}
spec:
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/earlyHeaderMutationExtensions]
  source:
    rego: |
      package chancery.translate.early_headers

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": removal} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/earlyHeaderMutationExtensions/-", [i, j])
      }

      removal := {"name": "remove-debug", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation",
        "mutations": [{"remove": "x-debug"}, {"remove": "x_debug"}],
      }}
