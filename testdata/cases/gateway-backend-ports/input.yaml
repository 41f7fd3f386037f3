# A backendRef must name a port of the route's transport protocol. BackendTLSPolicies do not apply to UDP.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: udp, port: 53, protocol: UDP}
  - {name: tcp, port: 54, protocol: TCP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: a, port: 80, protocol: TCP}, {name: b, port: 443, appProtocol: https}, {name: c, port: 444, appProtocol: kubernetes.io/wss}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: dns, namespace: shop}, spec: {ports: [{port: 53, protocol: UDP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: portless, namespace: shop}, spec: {clusterIP: None}}
---
{apiVersion: v1, kind: Service, metadata: {name: external, namespace: shop}, spec: {type: ExternalName, externalName: api.example.com, ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: dns, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: dns}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /unknown}}], backendRefs: [{name: web, port: 81}]}
  - {matches: [{path: {value: /portless}}], backendRefs: [{name: portless, port: 80}]}
  - {matches: [{path: {value: /external}}], backendRefs: [{name: external, port: 80}]}
  - {matches: [{path: {value: /https}}], backendRefs: [{name: web, port: 443}]}
  - {matches: [{path: {value: /wss}}], backendRefs: [{name: web, port: 444}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GRPCRoute, metadata: {name: grpc, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [grpc.test], rules: [{backendRefs: [{name: web, port: 444}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: UDPRoute, metadata: {name: dns, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: dns, port: 53}]}]}}
---
# The missing backend keeps its share, and the invalid weight gets none.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: tcp, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 443}, {name: absent, port: 80}, {name: web, port: 80, weight: 1000001}]}]}}
