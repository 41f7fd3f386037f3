# The platform's own buffer and retry.maxBodyBytes are exempt, also for a rule's own retries. The tenant's overrides are not.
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
  - {name: inherits, matches: [{path: {value: /inherits}}], backendRefs: [{name: web, port: 80}]}
  - {name: own, matches: [{path: {value: /own}}], backendRefs: [{name: web, port: 80}], retry: {attempts: 1}}
  - {name: buffers, matches: [{path: {value: /buffers}}], backendRefs: [{name: web, port: 80}]}
  - {name: retries, matches: [{path: {value: /retries}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: wide, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  bodyLimit: {maxBytes: 4194304, buffer: true}
  retry: {maxBodyBytes: 4194304}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: buffers, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: buffers}]
  bodyLimit: {maxBytes: 2097152, buffer: true}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: retries, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: retries}]
  retry: {maxBodyBytes: 2097152}
