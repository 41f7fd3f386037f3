# An optional PROXY header
#
# Listeners with [`proxyProtocol`](docs/reference/client-address.md#behind-a-cloud-load-balancer) also accept connections without the PROXY header, as you need while you switch a load balancer.
# **For such a connection, the load balancer counts as the client**, so an IP list that allows its address admits everyone.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: optional-proxy-header, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/listenerFilters/*/typedConfig/allowRequestsWithoutProxyProtocol]
  source:
    rego: |
      package chancery.translate.optional_proxy_header

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": true} if {
        input.object.listenerFilters[i].name == "envoy.filters.listener.proxy_protocol"
        path := sprintf("/listenerFilters/%d/typedConfig/allowRequestsWithoutProxyProtocol", [i])
      }
