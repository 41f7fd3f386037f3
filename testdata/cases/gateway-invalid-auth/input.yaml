# A rule whose ExternalAuth filter cannot work responds with 500, so that no request passes unchecked.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /query}}], filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {path: "/check?x", allowedResponseHeaders: [x-user]}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /response-pattern}}], filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {allowedResponseHeaders: ["x-*"]}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /unreadable-header}}], filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {allowedHeaders: [" "], allowedResponseHeaders: [x-user]}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /control-header}}], filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {allowedResponseHeaders: [content-length]}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /missing-server}}], filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: absent, port: 80}, http: {allowedResponseHeaders: [x-user]}}}], backendRefs: [{name: web, port: 80}]}
  - {backendRefs: [{name: web, port: 80}]}
