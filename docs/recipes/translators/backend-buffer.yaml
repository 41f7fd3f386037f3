# The buffer for one Service
#
# This limits the buffers of each connection to the Service `shop/web`. Envoy's default is 1 MiB.
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: backend-buffer, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/perConnectionBufferLimitBytes]
  source:
    rego: |
      package chancery.translate.backend_buffer

      import rego.v2

      mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": 65536} if {
        some origin in input.origins
        [origin.kind, origin.namespace, origin.name] == ["Service", "shop", "web"]
      }
