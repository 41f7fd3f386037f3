# A UDPRoute gets its own IP lists and its Gateway's ipAllow. The Gateway's ipDeny only gets a warning, and any other guard closes the route.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: inherits, port: 5301, protocol: UDP}
  - {name: http, port: 5302, protocol: HTTP}
  - {name: own, port: 5302, protocol: UDP}
  - {name: login, port: 5303, protocol: UDP}
---
{apiVersion: v1, kind: Service, metadata: {name: dns, namespace: shop}, spec: {ports: [{name: udp, port: 53, protocol: UDP}, {name: http, port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec: {parentRefs: [{name: edge, sectionName: http}], rules: [{backendRefs: [{name: dns, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {name: inherits, namespace: shop}
spec: {parentRefs: [{name: edge, sectionName: inherits}], rules: [{backendRefs: [{name: dns, port: 53}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {name: own, namespace: shop}
spec: {parentRefs: [{name: edge, sectionName: own}], rules: [{backendRefs: [{name: dns, port: 53}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: {name: login, namespace: shop}
spec: {parentRefs: [{name: edge, sectionName: login}], rules: [{backendRefs: [{name: dns, port: 53}]}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: gateway, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  ipAllow: [192.0.2.0/24]
  ipDeny: [192.0.2.9]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: own, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: UDPRoute, name: own}]
  ipDeny: [192.0.2.7]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: login, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: UDPRoute, name: login}]
  externalAuth: {http: {url: 'https://auth.example.com'}}
