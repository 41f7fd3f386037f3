# Two policies of equal priority can append to one list without a conflict. An index means the item that the rule has read.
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
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: office, namespace: default}
spec:
  match: {kinds: [RoutePolicy]}
  writes: [spec.ipAllow]
  rego: |
    package chancery.admission.office

    mutate contains {"op": "set", "path": "/spec/ipAllow/-", "value": "192.0.2.0/24"} if {
      ranges := input.object.spec.ipAllow
      not "192.0.2.0/24" in ranges
    }
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: vpn, namespace: default}
spec:
  match: {kinds: [RoutePolicy]}
  writes: [spec.ipAllow]
  rego: |
    package chancery.admission.vpn

    mutate contains {"op": "set", "path": "/spec/ipAllow/-", "value": "198.51.100.0/24"} if {
      ranges := input.object.spec.ipAllow
      not "198.51.100.0/24" in ranges
    }
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: retired, namespace: default}
spec:
  match: {kinds: [RoutePolicy]}
  writes: [spec.ipAllow]
  rego: |
    package chancery.admission.retired

    mutate contains {"op": "remove", "path": sprintf("/spec/ipAllow/%d", [i])} if {
      some i, range in input.object.spec.ipAllow
      range == "203.0.113.0/24"
    }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: web, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]
  ipAllow: [203.0.113.0/24, 10.0.0.0/8]
