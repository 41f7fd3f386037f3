# Another letter case or a final slash goes to the guarded rule if that can replace the wider one. Otherwise it gets 403.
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
  - {name: admin, matches: [{path: {type: PathPrefix, value: '/admin'}}], backendRefs: [{name: web, port: 80}]}
  - {name: keys, matches: [{path: {type: PathPrefix, value: '/admin/keys'}}], backendRefs: [{name: other, port: 80}]}
  - {name: export, matches: [{path: {type: Exact, value: '/export'}}], backendRefs: [{name: web, port: 80}]}
  - {name: port, matches: [{path: {type: PathPrefix, value: '/metrics'}}], backendRefs: [{name: web, port: 81}]}
  - {name: moved, matches: [{path: {type: PathPrefix, value: '/old'}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /new}}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: api, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules:
  - {name: admin, matches: [{path: {type: PathPrefix, value: '/api/admin'}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /admin}}}], backendRefs: [{name: web, port: 80}]}
  - {name: api, matches: [{path: {type: PathPrefix, value: '/api'}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: other, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: denied, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [denied.test]
  rules:
  - {name: admin, matches: [{path: {type: PathPrefix, value: '/admin'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: equal, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [equal.test]
  rules:
  - {name: admin, matches: [{path: {type: PathPrefix, value: '/admin'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: admin}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: keys}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: export}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: port}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: moved}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: api, sectionName: admin}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: denied, sectionName: admin}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: equal, sectionName: admin}
  ipAllow: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: deny, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: denied, sectionName: root}
  ipDeny: [192.0.2.9]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office-too, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: equal, sectionName: root}
  ipAllow: [192.0.2.0/24]
