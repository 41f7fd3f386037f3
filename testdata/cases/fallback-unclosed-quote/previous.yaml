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
metadata: {name: key, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [key.test]
  rules:
  - {matches: [{path: {value: "/a"}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-api-key, value: "k1"}]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: item, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [item.test]
  rules:
  - matches: [{path: {value: /a}}]
    backendRefs: [{name: web, port: 80}]
  - matches: [{path: {value: "/b"}}]
    backendRefs: [{name: web, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: narrowed, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [narrowed.test]
  rules:
  - matches: [{path: {value: /a}}]
    backendRefs: [{name: web, port: 80}]
  - matches: [{path: {value: "/b"}}]
    backendRefs: [{name: web, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shortened, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shortened.test]
  rules:
  - {matches: [{path: {value: /a}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-api-key, value: "k1"}]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
