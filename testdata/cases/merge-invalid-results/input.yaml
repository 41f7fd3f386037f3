# A merge policy fails if its result is invalid or depends on the order of the claims. The oldest claim then wins.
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
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: routes, namespace: default}
spec:
  rego: |
    package chancery.merge.routes

    resolve := {"reject": [{"id": "HTTPRoute/shop/typo", "msg": "not a claim"}]} if contains(input.claim, "/unknown")

    resolve := {"winner": "HTTPRoute/blog/rejected", "reject": [{"id": "HTTPRoute/blog/rejected", "msg": "also the winner"}]} if contains(input.claim, "/rejected")

    resolve := {"fields": {"timeout_ms": "min"}} if contains(input.claim, "/path")

    resolve := {"default": "newest"} if contains(input.claim, "/strategy")

    resolve := {"winner": input.claims[1].id} if contains(input.claim, "/order")

    resolve := {"winner": "HTTPRoute/blog/undefined"} if input.claims[0].id == "HTTPRoute/shop/undefined"

    resolve := {"winner": "HTTPRoute/blog/unequal", "fields": {"spec.timeout_ms": "require-equal"}} if contains(input.claim, "/unequal")
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unknown, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /unknown}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unknown, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /unknown}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: rejected, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /rejected}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: rejected, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /rejected}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: path, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /path}}], timeouts: {request: 9s}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: path, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /path}}], timeouts: {request: 5s}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: strategy, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /strategy}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: strategy, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /strategy}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: order, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /order}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: order, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /order}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: undefined, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /undefined}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: undefined, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /undefined}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unequal, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /unequal}}], timeouts: {request: 9s}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unequal, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /unequal}}], timeouts: {request: 5s}, backendRefs: [{name: web, port: 80}]}
