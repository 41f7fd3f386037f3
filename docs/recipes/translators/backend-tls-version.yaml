# Only TLS 1.3 to backends
#
# Requests to a [TLS backend](docs/reference/backends.md#use-tls-to-a-backend) with an older version get 503. It skips backends that get a PROXY header.
# The recipe also covers the servers of guards, such as an auth server. **If such a server lacks TLS 1.3, a guard that fails open admits every request**, so check those servers first.
# Adding or removing the recipe also [ends their running calls](docs/guides/translator-recipes.md#backends).
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: backend-tls-version, namespace: chancery}
spec:
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/transportSocket/typedConfig/commonTlsContext/tlsParams/tlsMinimumProtocolVersion]
  source:
    rego: |
      package chancery.translate.backend_tls_version

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": "TLSv1_3"} if {
        input.object.transportSocket.name == "envoy.transport_sockets.tls"
        path := "/transportSocket/typedConfig/commonTlsContext/tlsParams/tlsMinimumProtocolVersion"
      }
