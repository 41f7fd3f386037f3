# Ceilings on different fields apply together, and require-equal in a later policy keeps the inherited number.
# A policy that does not load is off. The ceilings of the Module resource leave a redirect as it is.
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
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: default}
spec:
  config:
    cluster_request_timeout_ms: 30000
    circuit_breakers: [{max_requests: 100}, {priority: high, max_requests: 500}]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: broken, namespace: default}
spec:
  priority: 3
  rego: |
    package chancery.merge.broken

    resolve := {"default": no_such_function(input.kind)}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: timeouts, namespace: default}
spec:
  priority: 2
  rego: |
    package chancery.merge.timeouts

    resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: requests, namespace: default}
spec:
  priority: 1
  rego: |
    package chancery.merge.requests

    resolve := {"fields": {"spec.circuit_breakers.max_requests": "require-equal"}} if input.kind == "Defaults"
---
# This default would decide every field, which only the first result can.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: overruled, namespace: default}
spec:
  rego: |
    package chancery.merge.overruled

    resolve := {"default": "max"} if input.kind == "Defaults"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: slow, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /slow}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: slow, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: slow}]
  circuitBreaker: {maxRequests: 1000}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: moved, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /moved}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}
