# Rule a asks an HTTP server, and rule b a gRPC server that may be unavailable.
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
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: a, matches: [{path: {value: /a}}], backendRefs: [{name: web, port: 80}]}
  - {name: b, matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}]
  externalAuth:
    http: {url: "http://auth:8080/check", timeout: 500ms}
    requestHeaders: [x-tenant]
    responseHeaders: [x-user]
    statusOnError: 503
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  externalAuth:
    grpc: {url: "http://auth:8080"}
    failOpen: true
    maxBodyBytes: 1024
---
{apiVersion: v1, kind: Service, metadata: {name: auth, namespace: shop}, spec: {ports: [{port: 8080}]}}
