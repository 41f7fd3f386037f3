# The ipDeny of a whole Gateway covers its TCP routes through ECDS, in addition to their own lists. A route that the policy also names has it in its chain.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: open, port: 5001, protocol: TCP}
  - {name: allowed, port: 5002, protocol: TCP}
  - {name: denied, port: 5003, protocol: TCP}
  - {name: same-policy, port: 5004, protocol: TCP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /web}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: gateway, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}, {group: gateway.networking.k8s.io, kind: TCPRoute, name: same-policy}]
  ipDeny: [203.0.113.0/24]
---
# Not a guard, so it gets no warning.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: timeout, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  timeouts: {request: 5s}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: open, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: open}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: same-policy, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: same-policy}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: allowed, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge, sectionName: allowed}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  ipAllow: [192.0.2.0/24]
---
# Another deny list does not replace that of the Gateway.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: denied, namespace: shop, annotations: {chancery.dev/route-policies: other-list}}, spec: {parentRefs: [{name: edge, sectionName: denied}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: other-list, namespace: shop}
spec:
  ipDeny: [198.51.100.0/24]
