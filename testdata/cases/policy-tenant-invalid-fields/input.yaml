# A Tenant with an invalid field still confines its namespaces and reserves its hosts.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: bank}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: labels}
spec:
  owner: anna@example.com
  namespaceSelector: {matchLabels: {team: labels}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: expressions}
spec:
  owner: anna@example.com
  namespaceSelector: {matchLabels: {team: a}, matchExpressions: [{key: stage, operator: Exists}]}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: empty}
spec:
  owner: anna@example.com
  namespaceSelector: {matchLabels: {}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: nowhere}
spec:
  owner: anna@example.com
  hosts: [reserved.test]
---
# The single Gateway is read as a list.
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test, {name: other.test}]
  gateways: default/edge
  limits: [3]
  infrastructure: true
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: own, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /own}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: other, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [other.test]
  rules: [{matches: [{path: {value: /other}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: reserved, namespace: bank}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [reserved.test]
  rules: [{matches: [{path: {value: /reserved}}], backendRefs: [{name: web, port: 80}]}]
