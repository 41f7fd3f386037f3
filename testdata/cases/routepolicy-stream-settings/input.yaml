# timeouts.idle and backend.proxyProtocol apply to a TCP or TLS route if the targetRefs of their policy name it, and name no other kind.
# A policy without effect gets a warning, unless a selector reaches the route without listing its kind.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: mixed, port: 5001, protocol: TCP}
  - {name: limited, port: 5002, protocol: TCP}
  - {name: selected, port: 5003, protocol: TCP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /web}}], backendRefs: [{name: web, port: 80}]}]}}
---
# The policy also names an HTTPRoute, so its timeout is meant for requests.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: mixed, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: mixed}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: mixed, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: TCPRoute, name: mixed}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  timeouts: {idle: 14s}
---
# Neither policy has an effect here.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: limited, namespace: shop, annotations: {chancery.dev/route-policies: "rate,mixed"}}, spec: {parentRefs: [{name: edge, sectionName: limited}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: rate, namespace: shop}
spec:
  localRateLimit: {requests: 5, unit: Second}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: selected, namespace: shop, labels: {tier: db}}, spec: {parentRefs: [{name: edge, sectionName: selected}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: by-label, namespace: shop}
spec:
  targetSelectors: [{matchLabels: {tier: db}}]
  retry: {attempts: 2}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: by-kind, namespace: shop}
spec:
  targetSelectors: [{matchLabels: {tier: db}, kinds: [TCPRoute]}]
  timeouts: {idle: 15s}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: by-qualified-kind, namespace: shop}
spec:
  targetSelectors: [{matchLabels: {tier: db}, kinds: [TCPRoute.gateway.networking.k8s.io]}]
  timeouts: {request: 16s}
