# A policy evaluates a route after its Tenant has lowered the body limit, so this route is not denied.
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
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test], maxBufferedBytes: 1048576}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: body, namespace: default}
spec:
  rego: |
    package chancery.route.body

    deny contains "the body limit is above 1 MiB" if input.route.body_limit_bytes > 1048576
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: upload, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /upload}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: upload, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: upload}]
  bodyLimit: {maxBytes: 4194304, buffer: true}
