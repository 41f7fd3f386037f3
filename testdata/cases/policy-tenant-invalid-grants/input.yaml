# An invalid entry of a Tenant is reported and grants nothing. The other entries still apply.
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
  namespaces: [shop, shop, Shop_Test]
  hosts: [shop.test, ""]
  paths:
  - {host: api.test, prefix: /shop}
  - {host: api.test, prefix: /}
  - {host: "*.wild.test", prefix: /shop}
  ports: [0, 1, 65535, 65536]
  backends: ["*.shared.svc.cluster.local"]
  limits: {maxRouteSize: 5, HTTPRoutes: 1, App: 3}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: host, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /host}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: path, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules: [{matches: [{path: {value: /shop}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: root, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules: [{matches: [{path: {value: /other}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: wild, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [a.wild.test]
  rules: [{matches: [{path: {value: /shop}}], backendRefs: [{name: web, port: 80}]}]
