# A TCP route applies the IP lists of its own policies and of its listener, and can skip an optional list.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: listed, port: 5001, protocol: TCP}
  - {name: exempt, port: 5002, protocol: TCP}
  - {name: twice, port: 5003, protocol: TCP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /web}}], backendRefs: [{name: web, port: 80}]}]}}
---
# Served with the list.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: listed, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge, sectionName: listed}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
# The rate limit is ignored.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  ipAllow: [192.0.2.0/24]
  localRateLimit: {requests: 5, unit: Second}
---
# Served without the optional list of its listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: exempt, namespace: shop, annotations: {chancery.dev/route-policies: public}}, spec: {parentRefs: [{name: edge, sectionName: exempt}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: optional, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: exempt}]
  ipAllow: [192.0.2.0/24]
  optionalGuards: [ipAllow]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: public, namespace: shop}
spec:
  skipGuards: [ipAllow]
---
# Gets the list once, although the policy also names its listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: twice, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: twice}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: twice, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: twice}, {group: gateway.networking.k8s.io, kind: TCPRoute, name: twice}]
  ipDeny: [203.0.113.0/24]
