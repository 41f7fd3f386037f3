# HTTP/2 pings to backends
#
# Pings detect dead connections to the backends that use HTTP/2. A gRPC server closes a connection that pings more often than it permits, which is every five minutes by default.
# Keep the first condition: without it, the rule would switch HTTP/1 backends to HTTP/2.
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: http2-pings, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/typedExtensionProtocolOptions/*/explicitHttpConfig/http2ProtocolOptions/connectionKeepalive]
  source:
    rego: |
      package chancery.translate.http2_pings

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": {"interval": "300s", "timeout": "20s"}} if {
        input.object.typedExtensionProtocolOptions[name].explicitHttpConfig.http2ProtocolOptions
        not is_guard_server
        path := sprintf("/typedExtensionProtocolOptions/%s/explicitHttpConfig/http2ProtocolOptions/connectionKeepalive", [name])
      }

      is_guard_server if regex.match(`^guard_.+__`, input.object.altStatName)
      is_guard_server if input.origins[_].kind == "AuthService"
