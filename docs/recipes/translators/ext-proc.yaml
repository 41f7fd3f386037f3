# An external processor
#
# With `ext-proc.example.com/service: "processor"`, Envoy sends the headers of each request and response to that gRPC Service in the route's namespace. Requests fail with a 5xx status while it is unavailable.
# **The processor runs after the guards, and can change the path and the identity headers that they have checked.**
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: ext-proc, namespace: chancery}
spec:
  attach: {annotations: [ext-proc.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features, /clusters]
  source:
    rego: |
      package chancery.translate.ext_proc

      import rego.v2

      service := input.related[_].metadata.annotations["ext-proc.example.com/service"]

      mutate contains {"op": "set", "path": "/clusters/-", "value": cluster}

      cluster := {"name": "processor", "http2": true, "backend": {"service": service, "endpoints": true}}

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        service
        input.object.routes[i]
      }

      filter := {"name": "ext-proc", "guard": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor",
        "grpcService": {"envoyGrpc": {"clusterName": "processor", "authority": "ext-proc"}},
        "messageTimeout": "2s",
        "routeCacheAction": "RETAIN",
      }}
