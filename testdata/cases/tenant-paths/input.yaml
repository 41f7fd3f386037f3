# Two tenants share a host. A prefix matches whole segments.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  paths: [{host: api.test, prefix: /shop}]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: blog}
spec:
  owner: blog@example.com
  namespaces: [blog]
  paths: [{host: api.test, prefix: /blog}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules:
  - {matches: [{path: {value: /shop}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shopping, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules:
  - {matches: [{path: {value: /shopping}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: blog, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules:
  - {matches: [{path: {value: /blog}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: cart, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules:
  - {matches: [{path: {value: /shop/cart}}], backendRefs: [{name: web, port: 80}]}
