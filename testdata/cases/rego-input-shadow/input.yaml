# A shadow Mapping and the Mapping that it copies are evaluated separately, so a rule about one backend does not affect the other Mapping.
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
metadata: {name: show, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("%s to %v", [input.route.action, [[b.address, b.mirror] | some b in input.route.backends]])
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: live, namespace: shop}
spec:
  hostname: shop.test
  prefix: /
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: copy, namespace: shop}
spec:
  hostname: shop.test
  prefix: /
  service: audit
  shadow: true
