# The rule testers only adds a header to the split of the rule admin, so it gets that rule's guards.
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
{apiVersion: v1, kind: Service, metadata: {name: next, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - name: admin
    matches: [{path: {value: /admin}}]
    backendRefs: [{name: web, port: 80, weight: 90}, {name: next, port: 80, weight: 10}]
  - name: testers
    matches: [{path: {value: /admin}, headers: [{name: x-canary, value: always}]}]
    backendRefs: [{name: next, port: 80}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: admin}]
  ipAllow: [192.0.2.0/24]
