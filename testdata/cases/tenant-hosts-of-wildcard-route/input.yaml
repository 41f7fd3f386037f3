# The platform's route for all hosts also serves the tenants' hosts. It responds with 503 on the host where it violates a policy,
# and keeps serving the others. With onDeny: report, it only gets a warning.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: admin}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: admin}
spec:
  owner: anna@example.com
  namespaces: [admin]
  hosts: [admin.test]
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
metadata: {name: admin, namespace: default}
spec:
  rego: |
    package chancery.route.admin

    deny contains "this host has only /panel" if {
      "admin.test" in input.route.hosts
      input.route.match.path != "/panel"
    }
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: blog, namespace: default}
spec:
  onDeny: report
  rego: |
    package chancery.route.blog

    deny contains "this host has only /posts" if {
      "blog.test" in input.route.hosts
      input.route.match.path != "/posts"
    }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: all, namespace: default}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /all}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: panel, namespace: admin}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [admin.test]
  rules:
  - {matches: [{path: {value: /panel}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: posts, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.test]
  rules:
  - {matches: [{path: {value: /posts}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: cart, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /cart}}], backendRefs: [{name: web, port: 80}]}
