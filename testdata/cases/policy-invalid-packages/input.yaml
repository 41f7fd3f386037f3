# A Policy fails closed if its package is missing, has a reserved name, or has no valid entry point. No route violates a rule.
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
metadata: {name: missing, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: missing}}
  package: chancery.admission.absent
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: nested, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: nested}}
  rego: |
    package chancery.admission.team.nested

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: system, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: system}}
  rego: |
    package system.main

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: outside, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: outside}}
  rego: |
    package company.rules

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: object-head, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: object-head}}
  rego: |
    package chancery.admission.object_head

    deny.labels contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: valid, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: valid}}
  rego: |
    package chancery.admission.valid

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: missing, namespace: shop, labels: {policy: missing}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /missing}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: nested, namespace: shop, labels: {policy: nested}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /nested}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: system, namespace: shop, labels: {policy: system}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /system}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: outside, namespace: shop, labels: {policy: outside}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /outside}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: object-head, namespace: shop, labels: {policy: object-head}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /object-head}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: valid, namespace: shop, labels: {policy: valid}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /valid}}], backendRefs: [{name: web, port: 80}]}]
