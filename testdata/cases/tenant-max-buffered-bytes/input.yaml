# The Tenant lowers the limit of a route that buffers, and retry.maxBodyBytes. Routes that stream keep their limits.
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
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test], maxBufferedBytes: 1048576}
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
  - {name: streams, matches: [{path: {value: /streams}}], backendRefs: [{name: web, port: 80}]}
  - {name: huge, matches: [{path: {value: /huge}}], backendRefs: [{name: web, port: 80}]}
  - {name: h2, matches: [{path: {value: /h2}}], backendRefs: [{name: web, port: 80}]}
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
metadata: {name: streams, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: streams}]
  bodyLimit: {maxBytes: 4194304}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: huge, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: huge}]
  bodyLimit: {maxBytes: 20971520, buffer: true}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: h2, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: h2}]
  bodyLimit: {maxBytes: 4194304, buffer: true}
  backend: {httpVersion: HTTP2}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: retries, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: retries}]
  retry: {maxBodyBytes: 4194304}
