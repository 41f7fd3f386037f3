# The route allows the upgrades of either Mapping.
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

    resolve := {"fields": {"spec.allow_upgrade": "union"}, "default": "first-wins"} if input.kind == "Mapping"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: older, namespace: shop, creationTimestamp: "2024-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /web/
  service: web
  allow_upgrade: [websocket, derp]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: newer, namespace: blog, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /web/
  service: web
  allow_upgrade: [websocket, spdy/3.1]
