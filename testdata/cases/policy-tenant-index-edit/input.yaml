# A tenant's rule runs again when an index entry that it has read changes, appears or disappears. The edit changes only Services.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: frozen, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: frozen}}
  rego: |
    package chancery.tenants["shop"].frozen

    deny contains "the Service is frozen" if data.chancery.index.services["shop/frozen"].labels.state == "frozen"
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: deleted, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: deleted}}
  rego: |
    package chancery.tenants["shop"].deleted

    deny contains "the Service is missing" if not data.chancery.index.services["shop/deleted"]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: created, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: created}}
  rego: |
    package chancery.tenants["shop"].created

    deny contains "the Service is missing" if not data.chancery.index.services["shop/created"]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: unchanged, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: unchanged}}
  rego: |
    package chancery.tenants["shop"].unchanged

    deny contains "the Service is missing" if not data.chancery.index.services["shop/web"]
---
{apiVersion: v1, kind: Service, metadata: {name: frozen, namespace: shop, labels: {state: frozen}}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: created, namespace: shop, labels: {state: live}}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: frozen, namespace: shop, labels: {policy: frozen}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /frozen}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: deleted, namespace: shop, labels: {policy: deleted}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /deleted}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: created, namespace: shop, labels: {policy: created}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /created}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unchanged, namespace: shop, labels: {policy: unchanged}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /unchanged}}], backendRefs: [{name: web, port: 80}]}]
