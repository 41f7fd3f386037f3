# Two Policies of the platform cannot have one name. An enforced Policy keeps the name against one that only warns.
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
metadata: {name: owner, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: owner}}
  rego: |
    package chancery.admission.enforced

    deny contains "the label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: owner, namespace: platform}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: owner}}
  enforcement: warn
  priority: 10
  rego: |
    package chancery.admission.advisory

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: retired, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: retired}}
  rego: |
    package chancery.admission.first

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: retired, namespace: platform}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: retired}}
  rego: |
    package chancery.admission.second

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: owner, namespace: shop, labels: {policy: owner}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /owner}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: retired, namespace: shop, labels: {policy: retired}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /retired}}], backendRefs: [{name: web, port: 80}]}]
