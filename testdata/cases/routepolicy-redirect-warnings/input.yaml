# Envoy ignores the empty result of a, and uses the URL of b as a path. Both get a warning. Rule c has a usual form, which leads to /.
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
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: a, matches: [{path: {value: /a}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}
  - {name: b, matches: [{path: {value: /b}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}
  - {name: c, matches: [{path: {value: /c}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}]
  redirect: {pattern: '^/a(/.*|$)', substitution: '\1'}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  redirect: {pattern: '^/b/(.*)', substitution: 'https://other.test/\1'}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: c, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: c}]
  redirect: {pattern: '^/c(.*)', substitution: '\1'}
