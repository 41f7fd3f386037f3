# A Policy with an invalid field fails closed for the objects that its readable part matches.
# No route violates a rule, so only the valid Policy admits its route.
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
metadata: {name: two-sources, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: two-sources}}
  library: timeouts_bounded
  rego: |
    package chancery.admission.two_sources

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: no-source, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: no-source}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: zero-deadline, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: zero-deadline}}
  deadline: 0s
  rego: |
    package chancery.admission.zero_deadline

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: long-deadline, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: long-deadline}}
  deadline: 11s
  rego: |
    package chancery.admission.long_deadline

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
# An unknown point could be the gateway.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: unknown-point, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: unknown-point}}
  points: [cli, complie]
  rego: |
    package chancery.admission.unknown_point

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: writes-name, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: writes-name}}
  writes: [metadata.name, metadata.labelsx]
  rego: |
    package chancery.admission.writes_name

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: valid, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: valid}}
  deadline: 10s
  writes: [metadata.labels, metadata.labels.team, metadata.annotations, metadata.annotations.team]
  rego: |
    package chancery.admission.valid

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: two-sources, namespace: shop, labels: {policy: two-sources}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /two-sources}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: no-source, namespace: shop, labels: {policy: no-source}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /no-source}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: zero-deadline, namespace: shop, labels: {policy: zero-deadline}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /zero-deadline}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: long-deadline, namespace: shop, labels: {policy: long-deadline}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /long-deadline}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unknown-point, namespace: shop, labels: {policy: unknown-point}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /unknown-point}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: writes-name, namespace: shop, labels: {policy: writes-name}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /writes-name}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: valid, namespace: shop, labels: {policy: valid}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /valid}}], backendRefs: [{name: web, port: 80}]}]
