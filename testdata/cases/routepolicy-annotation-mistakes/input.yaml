# An annotation that names no usable policy closes its route. A misspelled key or a label still attaches the policy.
# An annotation without effect gets a warning.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
---
# Not a route.
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  ipAllow: [192.0.2.0/24]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: deny, namespace: shop}
spec:
  ipDeny: [192.0.2.9/32]
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: spaces, namespace: shop, annotations: {chancery.dev/route-policies: "office deny, office"}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /spaces}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: label, namespace: shop, labels: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /label}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: misspelled, namespace: shop, annotations: {chancery.dev/route-policy: office}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /misspelled}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: rejected, namespace: shop, annotations: {chancery.dev/route-policies: rejected}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /rejected}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: rejected, namespace: shop}
spec:
  ipAllow: [nowhere]
---
# Its status has both errors.
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: no-backend, namespace: shop, annotations: {chancery.dev/route-policies: absent}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /no-backend}}], backendRefs: [{name: absent, port: 80}]}]}}
---
# A route that no listener accepts is still checked.
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: detached, namespace: shop, annotations: {chancery.dev/route-policies: absent}}, spec: {parentRefs: [{name: edge, sectionName: absent}], rules: [{matches: [{path: {value: /detached}}], backendRefs: [{name: web, port: 80}]}]}}
---
# A route without a Gateway of this installation is not checked.
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: foreign, namespace: shop, annotations: {chancery.dev/route-policies: absent}}, spec: {parentRefs: [{name: elsewhere}], rules: [{matches: [{path: {value: /foreign}}], backendRefs: [{name: web, port: 80}]}]}}
