# An invalid match is left out, and a route without a valid rule is not accepted. Of two entries with one name, the first applies.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: invalid, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [invalid.test]
  rules:
  - {matches: [{queryParams: [{name: "", value: a}]}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{queryParams: [{name: "a b", value: a}]}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{headers: [{name: "", value: a}]}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: grpc, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [grpc.test]
  rules:
  - {matches: [{method: {service: /shop.Cart, method: Add}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{method: {type: RegularExpression, service: "a^b"}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{method: {type: RegularExpression, method: "("}}], backendRefs: [{name: web, port: 80}]}
  - {filters: [{type: Compress}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test, SHOP.test]
  rules:
  - {matches: [{path: {value: /query}, queryParams: [{name: v, value: a}, {name: v, value: b}]}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /header}, headers: [{name: x-v, value: a}, {name: X-V, value: b}]}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /host}, headers: [{name: host, value: shop.test}, {name: Host, value: other.test}]}], backendRefs: [{name: web, port: 80}]}
  # A star is literal, except in a regular expression.
  - {matches: [{path: {value: /star/*}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {type: RegularExpression, value: "/re/.*"}}], backendRefs: [{name: web, port: 80}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: star, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: ["*", "a.*.test", star.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
