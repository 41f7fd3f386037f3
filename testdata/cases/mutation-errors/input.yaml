# An invalid mutation denies the object, even if its other mutations are valid. A mutation of a field that a Gateway does not
# have only gets a warning, and the Gateway keeps serving.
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
metadata: {name: routes, namespace: default}
spec:
  match: {kinds: [HTTPRoute, Gateway]}
  writes: [spec.hostnames, metadata.labels]
  rego: |
    package chancery.admission.routes

    mutate contains {"op": "default", "path": "spec.hostnames", "value": ["shop.test"]}

    mutate contains {"op": "set", "path": "metadata.annotations.team", "value": "shop"} if input.object.metadata.name == "unlisted"

    mutate contains {"op": "set", "path": "metadata.labels.app.kubernetes.io/name", "value": "web"} if input.object.metadata.name == "dotted"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: valid, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /valid}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: unlisted, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /unlisted}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: dotted, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /dotted}}], backendRefs: [{name: web, port: 80}]}
