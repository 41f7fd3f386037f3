# A selector covers its own namespace. Only the platform selects other namespaces, and all fields of an entry must match.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {zone: public}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {zone: internal}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: staff, namespace: shop, labels: {audience: staff}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /staff}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: public, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /public}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: staff, namespace: blog, labels: {audience: staff}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.test]
  rules:
  - {matches: [{path: {value: /staff}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: feed, namespace: blog, labels: {exempt: "yes"}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.test]
  rules:
  - {matches: [{path: {value: /feed}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: staff, namespace: shop}
spec:
  targetSelectors: [{matchLabels: {audience: staff}}]
  ipAllow: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: internal, namespace: default}
spec:
  targetSelectors:
  - namespaceSelector: {matchLabels: {zone: internal}}
    matchExpressions: [{key: exempt, operator: DoesNotExist}]
    kinds: [HTTPRoute]
  ipAllow: [10.0.0.0/8]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: ingresses, namespace: shop}
spec:
  targetSelectors: [{kinds: [Ingress]}]
  ipAllow: [198.51.100.0/24]
