# An admission policy does not see the Host that an annotation defines for another namespace, because that object is ignored.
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
apiVersion: v1
kind: Service
metadata:
  name: blog
  namespace: blog
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Host, name: shop, namespace: default, hostname: shop.test}
spec: {ports: [{port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: hosts, namespace: default}
spec:
  match: {kinds: [HTTPRoute]}
  rego: |
    package chancery.admission.hosts

    deny contains "a Host has this name" if data.inventory.namespace["default"][_].Host[_].spec.hostname in input.object.spec.hostnames
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: root, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
