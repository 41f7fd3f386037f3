# open.test removes x-org. A guarded route and another port keep it, and so does /push, whose own auth server asks for it.
# The auth server that /about shares with the login only wants to see the identity.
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
metadata: {name: logs, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [logs.test]
  rules:
  - {name: login, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
  - {name: push, matches: [{path: {type: PathPrefix, value: '/push'}}], backendRefs: [{name: web, port: 80}]}
  - {name: about, matches: [{path: {type: PathPrefix, value: '/about'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: open, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [open.test]
  rules:
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: office, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [office.test]
  rules:
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: port, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [port.test]
  rules:
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 81}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: login, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: logs, sectionName: login}
  externalAuth: {http: {url: 'http://other'}, responseHeaders: [x-org]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: agents, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: logs, sectionName: push}
  externalAuth: {http: {url: 'http://other'}, requestHeaders: [x-org]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: audit, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: logs, sectionName: login}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: logs, sectionName: about}
  externalAuth: {http: {url: 'http://other/audit'}, requestHeaders: [x-org]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: office, sectionName: root}
  ipAllow: [192.0.2.0/24]
