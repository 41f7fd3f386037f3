# A tenant's Mapping asks for 5 minutes, and the Module resource sets 30 s. The Mapping gets 30 s if the parent wins or the
# result is invalid. It keeps its timeout if the parent is rejected, and is not served if it is rejected itself.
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
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: default}
spec:
  config:
    cluster_request_timeout_ms: 30000
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: limits, namespace: default}
spec:
  rego: |
    package chancery.merge.limits

    ids := {c.id | some c in input.claims}

    resolve := {"winner": "Module/default/ambassador"} if "Mapping/shop/parent" in ids

    resolve := {"reject": [{"id": "Module/default/ambassador", "msg": "exempt"}], "fields": {"spec.timeout_ms": "min"}} if "Mapping/shop/exempt" in ids

    resolve := {"reject": [{"id": "Mapping/shop/rejected", "msg": "too slow"}]} if "Mapping/shop/rejected" in ids

    resolve := {"fields": {"spec.timeout_ms": "lowest"}} if "Mapping/shop/invalid" in ids
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: parent, namespace: shop}
spec:
  hostname: shop.test
  prefix: /parent/
  service: web
  timeout_ms: 300000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: exempt, namespace: shop}
spec:
  hostname: shop.test
  prefix: /exempt/
  service: web
  timeout_ms: 300000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: rejected, namespace: shop}
spec:
  hostname: shop.test
  prefix: /rejected/
  service: web
  timeout_ms: 300000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: invalid, namespace: shop}
spec:
  hostname: shop.test
  prefix: /invalid/
  service: web
  timeout_ms: 300000
