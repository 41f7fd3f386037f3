# Invalid METADATA makes a policy fail closed. No route violates a rule.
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
metadata: {name: schema-list, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: schema-list}}
  rego: |
    # METADATA
    # custom:
    #   parameters: [max]
    package chancery.admission.schema_list

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: schema-type, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: schema-type}}
  rego: |
    # METADATA
    # custom:
    #   parameters: {type: whole}
    package chancery.admission.schema_type

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: defaults-list, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: defaults-list}}
  rego: |
    # METADATA
    # custom:
    #   defaults: [3]
    package chancery.admission.defaults_list

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
# METADATA with this scope also declares parameters.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: subpackages, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: subpackages}}
  parameters: {max: 3}
  rego: |
    # METADATA
    # scope: subpackages
    # custom:
    #   parameters: {type: object, properties: {max: {type: integer}}}
    package chancery.admission.subpackages

    deny contains "the route is retired" if input.object.metadata.labels.retired
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: schema-list, namespace: shop, labels: {policy: schema-list}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /schema-list}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: schema-type, namespace: shop, labels: {policy: schema-type}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /schema-type}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: defaults-list, namespace: shop, labels: {policy: defaults-list}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /defaults-list}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: subpackages, namespace: shop, labels: {policy: subpackages}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /subpackages}}], backendRefs: [{name: web, port: 80}]}]
