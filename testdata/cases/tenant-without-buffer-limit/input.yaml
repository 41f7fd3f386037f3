# Without maxBufferedBytes, nothing is lowered, and a route that 1 MiB would lower gets a warning.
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
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: buffers, matches: [{path: {value: /buffers}}], backendRefs: [{name: web, port: 80}]}
  - {name: fits, matches: [{path: {value: /fits}}], backendRefs: [{name: web, port: 80}]}
  - {name: retries, matches: [{path: {value: /retries}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: buffers, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: buffers}]
  bodyLimit: {maxBytes: 4194304, buffer: true}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: fits, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: fits}]
  bodyLimit: {maxBytes: 1048576, buffer: true}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: retries, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: retries}]
  retry: {maxBodyBytes: 4194304}
