# An IP list replaces another gateway's authorization on a TCP route. That gateway's login concerns only HTTP, so it needs no replacement.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: replaced, port: 5001, protocol: TCP}
  - {name: login, port: 5002, protocol: TCP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /web}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: replaced, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge, sectionName: replaced}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  ipAllow: [192.0.2.0/24]
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: login, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: login}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: rules, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: TCPRoute, name: replaced}]
  authorization: {defaultAction: Deny}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: login, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: login}]
  basicAuth: {users: {name: users}}
