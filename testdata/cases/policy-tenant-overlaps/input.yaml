# The older Tenant keeps a path that two Tenants list. The same prefix on another host does not overlap.
# A namespaceSelector needs all of its labels.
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
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop, stage: live}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: bank, labels: {team: bank, stage: live}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: demo, labels: {team: shop, stage: test}}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  owner: anna@example.com
  namespaceSelector: {team: shop, stage: live}
  paths: [{host: api.test, prefix: /pay}, {host: api.test, prefix: /pay/}]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: bank, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  owner: anna@example.com
  namespaces: [bank]
  paths: [{host: api.test, prefix: /pay}, {host: api.test, prefix: /bank}, {host: www.test, prefix: /pay}]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: demo, creationTimestamp: "2000-01-03T00:00:00Z"}
spec:
  owner: anna@example.com
  namespaces: [demo]
  paths: [{host: www.test, prefix: /bank}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: pay, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules: [{matches: [{path: {value: /pay}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: card, namespace: bank}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [api.test]
  rules: [{matches: [{path: {value: /pay/card}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: pay, namespace: bank}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [www.test]
  rules: [{matches: [{path: {value: /pay}}], backendRefs: [{name: web, port: 80}]}]
