# A backend's filters run after the rule's, and only for that backend's share of the requests.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: next, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: copy, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /overrides-request}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: rule}]}}], backendRefs: [{name: web, port: 80, filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: X-A, value: backend}]}}]}, {name: next, port: 80}]}
  - {matches: [{path: {value: /restores-response}}], filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {remove: [x-a]}}], backendRefs: [{name: web, port: 80, filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: x-a, value: backend}]}}]}, {name: next, port: 80}]}
  - {matches: [{path: {value: /cors}}], backendRefs: [{name: web, port: 80, filters: [{type: CORS, cors: {allowOrigins: ["https://a.test"], exposeHeaders: ["*"]}}]}, {name: next, port: 80}]}
  # The denominator of a mirrored share is never 100, which the percentage of a mirror has.
  - {matches: [{path: {value: /mirror}}], backendRefs: [{name: web, port: 80, filters: [{type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}, percent: 100}}]}, {name: next, port: 80}]}
  - {matches: [{path: {value: /mirror-of-a-third}}], backendRefs: [{name: web, port: 80, filters: [{type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}, percent: 50}}]}, {name: next, port: 80, weight: 2}]}
  # The copy has the rule's value of x-a, and not the backend's.
  - {matches: [{path: {value: /mirror-of-rule}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: rule}, {name: x-b, value: rule}]}}, {type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}}}], backendRefs: [{name: web, port: 80, filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: backend}]}}]}]}
