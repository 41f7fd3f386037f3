# An age and a request limit for backend connections
#
# Envoy replaces each connection to the Service `shop/web` after five minutes or 1,000 requests.
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: backend-connection-age, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/typedExtensionProtocolOptions/*/commonHttpProtocolOptions]
  source:
    rego: |
      package chancery.translate.backend_connection_age

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": value} if {
        some origin in input.origins
        [origin.kind, origin.namespace, origin.name] == ["Service", "shop", "web"]
        input.object.typedExtensionProtocolOptions[name]
        some key, value in {"maxConnectionDuration": "300s", "maxRequestsPerConnection": 1000}
        path := sprintf("/typedExtensionProtocolOptions/%s/commonHttpProtocolOptions/%s", [name, key])
      }
