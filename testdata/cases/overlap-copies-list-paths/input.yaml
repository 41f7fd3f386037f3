# One copy lists the paths with the same guards. An exception stays between a narrower guarded path and a wider one.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: a, port: 80}, {name: b, port: 81}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: other, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: a, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [a.test]
  rules:
  - {name: guarded, matches: [{path: {type: PathPrefix, value: '/admin'}}, {path: {type: PathPrefix, value: '/admin/public/drafts'}}, {path: {type: PathPrefix, value: '/keys'}}, {path: {type: PathPrefix, value: '/users'}}], backendRefs: [{name: web, port: 80}]}
  - {name: partners, matches: [{path: {type: PathPrefix, value: '/partners'}}], backendRefs: [{name: web, port: 80}]}
  - {name: open, matches: [{path: {type: PathPrefix, value: '/admin/public'}}, {path: {type: PathPrefix, value: '/keys/jwks'}}], backendRefs: [{name: web, port: 80}]}
  - {name: shop, matches: [{path: {type: PathPrefix, value: '/shop'}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: guarded}
  ipAllow: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: partners, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: partners}
  ipAllow: [198.51.100.0/24]
