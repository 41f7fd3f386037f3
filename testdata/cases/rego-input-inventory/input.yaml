# data.inventory has Gatekeeper's layout, with each object under its newest API version. It has no Secrets.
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
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: token, namespace: shop}, stringData: {token: example}}
---
apiVersion: getambassador.io/v2
kind: Mapping
metadata: {name: old, namespace: blog}
spec:
  prefix: /old/
  service: web
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: show, namespace: default}
spec:
  match: {kinds: [HTTPRoute]}
  rego: |
    package chancery.admission.show

    warn contains sprintf("namespaces %v", [object.keys(data.inventory.namespace)])

    warn contains sprintf("classes %v", [object.keys(data.inventory.cluster["gateway.networking.k8s.io/v1"].GatewayClass)])

    warn contains sprintf("core objects %v", [{[kind, name] | data.inventory.namespace.shop.v1[kind][name]}])

    warn contains sprintf("versions in blog %v", [object.keys(data.inventory.namespace.blog)])

    deny contains "an absent namespace is defined" if data.inventory.namespace.absent

    deny contains "the empty namespace is defined" if data.inventory.namespace[""]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - matches: [{path: {value: /}}]
    backendRefs: [{name: web, port: 80}]
