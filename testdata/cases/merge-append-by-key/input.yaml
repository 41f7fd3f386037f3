# The entries of modules have names, so the claims on /a/ are merged. Those of circuit_breakers have none, so that merge fails, and the oldest
# claim on /b/ wins.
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

    fields := {"spec.modules": "append-by-key", "spec.circuit_breakers": "append-by-key"}

    resolve := {"fields": fields, "default": "first-wins"} if input.kind == "Mapping"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: older-a, namespace: shop, creationTimestamp: "2024-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /a/
  service: web
  modules: [{name: one}]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: newer-a, namespace: blog, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /a/
  service: web
  modules: [{name: two}]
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
