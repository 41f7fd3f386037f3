# An exception for "*" covers the routes of one namespace. Of two exceptions, the diagnostic names the one that lasts longer.
# An exception without a namespace, or for a missing route, waives nothing and gets a warning.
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
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: blog}
spec:
  owner: anna@example.com
  namespaces: [blog]
  hosts: [blog.test]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: owner, namespace: default}
spec:
  match: {kinds: [HTTPRoute]}
  writes: [metadata.labels.tier]
  rego: |
    package chancery.admission.owner

    mutate contains {"op": "default", "path": "metadata.labels.tier", "value": "web"}

    deny contains "label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: a-shorter, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: shop, name: web}
  owner: anna@example.com
  reason: The team needs more time.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: b-team, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: shop, name: "*"}
  owner: anna@example.com
  reason: The team needs more time.
  expires: "2999-12-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: no-namespace, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, name: web}
  owner: anna@example.com
  reason: The team needs more time.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: missing, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: blog, name: typo}
  owner: anna@example.com
  reason: The team needs more time.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
