# Rules a and b override the route's level. Rule e has an invalid level, and the closed rule f is logged in full.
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
  - {name: c, matches: [{path: {value: /c}}], backendRefs: [{name: web, port: 80}]}
  - {name: d, matches: [{path: {value: /d}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, statusCode: 301}}]}
  - {name: e, matches: [{path: {value: /e}}], backendRefs: [{name: web, port: 80}]}
  - {name: f, matches: [{path: {value: /f}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: route, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  accessLog: {level: Errors}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}]
  accessLog: {level: Off}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  accessLog: {level: All}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: e, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: e}]
  accessLog: {level: true}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: f, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: f}]
  ipAllow: [office]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: chancery-defaults, namespace: default}
data:
  defaults.yaml: |
    accessLog: {routeLevels: true}
