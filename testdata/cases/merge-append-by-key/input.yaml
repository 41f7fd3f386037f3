# The services of both Module resources are joined and sorted by name. The oldest claim wins z.One, so it has only the method Get.
# The entries of circuit_breakers have no name, so that merge fails, and the oldest claim on /b/ wins.
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: http, namespace: default}
spec:
  port: 8080
  protocol: HTTP
  securityModel: XFP
  hostBinding: {namespace: {from: ALL}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: default}
spec:
  hostname: "*"
  requestPolicy: {insecure: {action: Route}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: merge, namespace: default}
spec:
  rego: |
    package chancery.merge.routes

    resolve := {"fields": {"spec.config.grpc_stats.services": "append-by-key"}} if input.kind == "Module"

    resolve := {"fields": {"spec.circuit_breakers": "append-by-key"}} if input.kind == "Mapping"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: older-b, namespace: shop, creationTimestamp: "2024-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /b/
  service: web
  circuit_breakers: [{max_requests: 10}]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: newer-b, namespace: blog, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /b/
  service: web
  circuit_breakers: [{max_requests: 20}]
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: default, creationTimestamp: "2024-01-01T00:00:00Z"}
spec:
  config: {grpc_stats: {services: [{name: z.One, method_names: [Get]}]}}
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: blog, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  config: {grpc_stats: {services: [{name: z.One, method_names: [Put]}, {name: a.Two, method_names: [List]}]}}
