# A field without the expected effect is reported, and the rest of the rule is served.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, defaultScope: All, infrastructure: {labels: {team: shop}, annotations: {note: a}}, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: next, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /repeated-action}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: a}, {name: X-A, value: b}], add: [{name: x-a, value: c}]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /server}}], filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {remove: [Server], set: [{name: x-host, value: "%HOSTNAME%"}]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /session-cookie}}], sessionPersistence: {sessionName: s, absoluteTimeout: 1h}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /session-header}}], sessionPersistence: {type: Header, sessionName: x-s}, backendRefs: [{name: web, port: 80}, {name: next, port: 80}]}
  # A cookie keeps a session on its backend, so this rule has no warning.
  - {matches: [{path: {value: /session-weights}}], sessionPersistence: {sessionName: w}, backendRefs: [{name: web, port: 80}, {name: next, port: 80}]}
  - {matches: [{path: {value: /redirect}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: next.test}}], backendRefs: [{name: web, port: 80}]}
  # A path without its leading slash gets one.
  - {matches: [{path: {value: /relative}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: index.html}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /weights}}], backendRefs: [{name: web, port: 80}, {name: next, port: 80, weight: -1}, {name: next, port: 80, weight: 1000001}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: default-gateways, namespace: shop}, spec: {useDefaultGateways: All, rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
# The route of another controller gets no warning.
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other-parent, namespace: shop}, spec: {useDefaultGateways: All, parentRefs: [{group: "", kind: Service, name: web}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
