# A body above maxBodyBytes gets 413. That limit spares the clients of skipAuthenticationFrom, and a bodyLimit does not.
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
  - {name: whole, matches: [{path: {value: /whole}}], backendRefs: [{name: web, port: 80}]}
  - {name: skips, matches: [{path: {value: /skips}}], backendRefs: [{name: web, port: 80}]}
  - {name: limited, matches: [{path: {value: /limited}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: whole, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: whole}]
  externalAuth: {http: {url: 'http://web'}, maxBodyBytes: 1024}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: skips, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: skips}]
  externalAuth: {http: {url: 'http://web'}, maxBodyBytes: 1024}
  skipAuthenticationFrom: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: limited, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: limited}]
  externalAuth: {http: {url: 'http://web'}, maxBodyBytes: 1024}
  skipAuthenticationFrom: [192.0.2.0/24]
  bodyLimit: {maxBytes: 1024}
