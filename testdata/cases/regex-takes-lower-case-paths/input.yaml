# A blocked regular expression gets a warning only if it takes lower-case paths because case is ignored.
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
  - {name: hidden, matches: [{path: {type: RegularExpression, value: '/(README|LICENSE).*'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: b, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [b.test]
  rules:
  - {name: hidden, matches: [{path: {type: RegularExpression, value: '.*/[A-Z_]+\.txt'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: exact, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [exact.test]
  rules:
  - {name: hidden, matches: [{path: {type: RegularExpression, value: '(?-i)/README.*'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: any, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [any.test]
  rules:
  - {name: hidden, matches: [{path: {type: RegularExpression, value: '(?i)/README.*'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: both, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [both.test]
  rules:
  - {name: hidden, matches: [{path: {type: RegularExpression, value: '/(readme|README)'}}], backendRefs: [{name: web, port: 80}]}
  - {name: root, matches: [{path: {type: PathPrefix, value: '/'}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: hide, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: a, sectionName: hidden}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: b, sectionName: hidden}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: exact, sectionName: hidden}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: any, sectionName: hidden}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: both, sectionName: hidden}
  response: {status: 404}
