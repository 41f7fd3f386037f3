# A deny list and an allowlist for all addresses do not replace the guard that a rule inherits. An own allowlist does.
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
  - {name: admin, matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}]}
  - name: shop
    matches: [{path: {value: /shop}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: web, port: 80}]
  - name: beta
    matches: [{path: {value: /admin}, headers: [{name: x-beta, value: "1"}]}]
    backendRefs: [{name: web, port: 80}]
  - name: partners
    matches: [{path: {value: /partners}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: web, port: 80}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: admin, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: admin}]
  ipAllow: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: shop, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: shop}]
  ipDeny: [203.0.113.9]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: beta, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: beta}]
  ipAllow: [0.0.0.0/0]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: partners, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: partners}]
  ipAllow: [198.51.100.0/24]
