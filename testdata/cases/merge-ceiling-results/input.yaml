# The Gateway's 30 s replace the route's 5 minutes if the result rejects the route or selects the parent. The route keeps its
# timeout if the result rejects the parent or takes the maximum. These results are final, so the later ceiling is skipped.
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
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: gateway, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  timeouts: {request: 30s}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: first, namespace: default}
spec:
  priority: 1
  rego: |
    package chancery.merge.first

    ids := {c.id | some c in input.claims}

    resolve := {"reject": [{"id": "HTTPRoute/shop/rejected", "msg": "too slow"}]} if "HTTPRoute/shop/rejected" in ids

    resolve := {"winner": "RoutePolicy/default/gateway"} if "HTTPRoute/shop/parent" in ids

    resolve := {"reject": [{"id": "RoutePolicy/default/gateway", "msg": "exempt"}], "fields": {"spec.timeout_ms": "min"}} if "HTTPRoute/shop/exempt" in ids

    resolve := {"default": "max"} if "HTTPRoute/shop/highest" in ids
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: later, namespace: default}
spec:
  rego: |
    package chancery.merge.later

    resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: rejected, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /rejected}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: parent, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /parent}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: exempt, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /exempt}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: highest, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /highest}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
