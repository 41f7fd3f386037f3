# Let the backend decide on 100 Continue
#
# By default, Envoy itself responds to `Expect: 100-continue` with `100 Continue`, so the client starts its upload at once. With this recipe, Envoy forwards the header, and the backend can reject an upload before the client sends the body.
# If the backend ignores the header, or if Envoy needs the body first, as for `externalAuth.maxBodyBytes`, the client waits for its own timeout before it sends the body. That is one second in curl.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: expect-continue, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/proxy100Continue]
  source:
    rego: |
      package chancery.translate.expect_continue

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": true} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/proxy100Continue", [i, j])
      }
