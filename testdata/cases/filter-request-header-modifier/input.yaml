# Headers are removed, set and added. Values are literal.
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
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - matches: [{path: {value: /a}}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {remove: [x-debug], set: [{name: x-zone, value: a}]}
    backendRefs: [{name: web, port: 80}]
  - matches: [{path: {value: /b}}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {add: [{name: x-protocol, value: "%PROTOCOL%"}]}
    backendRefs: [{name: web, port: 80}]
