# A tenant's policy can refer to data only by name. With a computed key, it fails closed.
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
metadata: {name: computed, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: computed}}
  rego: |
    package chancery.tenants["shop"].computed

    deny contains "the name is reserved" if {
      data[input.object.metadata.name]
      data[input.object.kind]
    }
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: index, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: index}}
  rego: |
    package chancery.tenants["shop"].index

    deny contains "the Service is missing" if not data.chancery.index.services["shop/web"]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: computed, namespace: shop, labels: {policy: computed}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /computed}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: index, namespace: shop, labels: {policy: index}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /index}}], backendRefs: [{name: web, port: 80}]}]
