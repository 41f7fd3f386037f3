# The oldest claim that is not rejected wins, whatever the order of the rejections. If all are rejected, none is served.
# An empty list leaves the decision to later policies and overrules none. A result that also merges fields decides.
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
metadata: {name: first, namespace: default}
spec:
  priority: 2
  rego: |
    package chancery.merge.first

    resolve := {"reject": [{"id": c.id, "msg": "the path is reserved"} | some c in input.claims]} if contains(input.claim, "/all")

    resolve := {"reject": [{"id": "HTTPRoute/shop/oldest", "msg": "the path has moved"}]} if contains(input.claim, "/oldest")

    resolve := {"reject": [], "fields": {"spec.timeout_ms": "min"}} if contains(input.claim, "/merged")

    resolve := {"reject": []} if contains(input.claim, "/later")
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: second, namespace: default}
spec:
  priority: 1
  rego: |
    package chancery.merge.second

    resolve := {"reject": []} if contains(input.claim, "/oldest")

    resolve := {"winner": "HTTPRoute/blog/merged"} if contains(input.claim, "/merged")

    resolve := {"winner": "HTTPRoute/blog/later"} if contains(input.claim, "/later")
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: all, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /all}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: all, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /all}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: oldest, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /oldest}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: oldest, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /oldest}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: merged, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /merged}}], timeouts: {request: 9s}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: merged, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /merged}}], timeouts: {request: 5s}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: later, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /later}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: later, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /later}}], backendRefs: [{name: web, port: 80}]}
