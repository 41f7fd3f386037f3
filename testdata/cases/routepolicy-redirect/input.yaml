# Rule a inherits the route's redirect, b has its own policy, and c its own path. Rule d forwards, and e has an invalid value.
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
  - {name: a, matches: [{path: {value: /a}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, statusCode: 301}}]}
  - {name: b, matches: [{path: {value: /b}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, statusCode: 301}}]}
  - {name: c, matches: [{path: {value: /c}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, statusCode: 301, path: {type: ReplaceFullPath, replaceFullPath: /own}}}]}
  - {name: d, matches: [{path: {value: /d}}], backendRefs: [{name: web, port: 80}]}
  - {name: e, matches: [{path: {value: /e}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, statusCode: 301}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: route, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  redirect: {pattern: '^/(\w)/(\d+)$', substitution: '/products/\2/\1'}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  redirect: {pattern: '^/b/(.*)', substitution: '\1'}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: d, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: d}]
  redirect: {pattern: '^/d', substitution: /unused}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: e, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: e}]
  redirect: {pattern: '^/e/(.*)', substitution: '/item?id=\1'}
