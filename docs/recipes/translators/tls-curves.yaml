# TLS key exchange
#
# Clients must support one of these groups. The first is a post-quantum hybrid. HTTP/3 listeners keep their defaults.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: tls-curves, namespace: chancery}
spec:
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/transportSocket/typedConfig/commonTlsContext/tlsParams/ecdhCurves]
  source:
    rego: |
      package chancery.translate.tls_curves

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": ["X25519MLKEM768", "X25519", "P-384"]} if {
        input.object.filterChains[i].transportSocket.name == "envoy.transport_sockets.tls"
        path := sprintf("/filterChains/%d/transportSocket/typedConfig/commonTlsContext/tlsParams/ecdhCurves", [i])
      }
