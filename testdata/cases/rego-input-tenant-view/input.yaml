# A tenant's policy sees its own Services and ReferenceGrants, and the grants that name its namespaces. The platform's policy sees all.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  hosts: [shop.test]
  maxPolicies: 1
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: own, namespace: shop}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: blog}]
  to: [{group: "", kind: Service}]
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: for-shop, namespace: blog}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}]
  to: [{group: "", kind: Service}]
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: for-bank, namespace: blog}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: bank}]
  to: [{group: "", kind: Service}]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: platform, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("platform: services %v", [object.keys(data.chancery.index.services)])

    warn contains sprintf("platform: grants %v", [{[ns, g.from[0].namespace] | some ns, grants in data.chancery.index.grants; some g in grants}])
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: tenant, namespace: shop}
spec:
  match: {kinds: [HTTPRoute]}
  rego: |
    package chancery.tenants["shop"].show

    warn contains sprintf("tenant: services %v", [object.keys(data.chancery.index.services)])

    warn contains sprintf("tenant: grants %v", [{[ns, g.from[0].namespace] | some ns, grants in data.chancery.index.grants; some g in grants}])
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
