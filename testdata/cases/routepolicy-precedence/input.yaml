# Each route has one source of timeouts.request fewer than the one before it: its own field, a rule, a route, a selector, a listener, a
# Gateway.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: other, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop, labels: {tuned: "yes"}}
spec:
  parentRefs: [{name: edge, namespace: default, port: 80}]
  hostnames: [shop.test]
  rules:
  - {name: own, matches: [{path: {value: /own}}], timeouts: {request: 1s}, backendRefs: [{name: web, port: 80}]}
  - {name: rule, matches: [{path: {value: /rule}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /route}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: selected, namespace: shop, labels: {tuned: "yes"}}
spec:
  parentRefs: [{name: edge, namespace: default, port: 80}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /selected}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: inherits, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /inherits}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: rule, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: own}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: rule}
  timeouts: {request: 2s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: route-newer, namespace: shop, creationTimestamp: "2024-01-02T00:00:00Z"}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  timeouts: {request: 9s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: route-older, namespace: shop, creationTimestamp: "2024-01-01T00:00:00Z"}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  timeouts: {request: 3s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: selector, namespace: shop}
spec:
  targetSelectors: [{matchLabels: {tuned: "yes"}}]
  timeouts: {request: 4s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: listener, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: http}]
  timeouts: {request: 5s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: gateway, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  timeouts: {request: 6s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: everywhere, namespace: default}
spec:
  targetSelectors: [{namespaceSelector: {}}]
  timeouts: {request: 7s}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop}}}
