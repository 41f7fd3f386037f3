# A Tenant has neither the hosts nor the paths in its exceptions, whether or not another Tenant lists them. It keeps the rest, where a
# route that names a host still takes precedence over a wildcard route.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: site}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: site}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: free}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: site}
spec:
  owner: site@example.com
  namespaces: [site]
  hosts: ['*.site.test']
  except: [blog.site.test, '*.empty.site.test', www.site.test/blog, www.site.test/docs, shop.site.test/old]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: blog}
spec:
  owner: blog@example.com
  namespaces: [blog]
  hosts: [blog.site.test]
  paths: [{host: www.site.test, prefix: /blog}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: all, namespace: site}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ['*.site.test']
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: api, namespace: site}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ['*.site.test']
  rules:
  - {matches: [{path: {value: /api}}], backendRefs: [{name: api, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: www, namespace: site}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [www.site.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: drafts, namespace: site}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [www.site.test]
  rules:
  - {matches: [{path: {value: /blog/drafts}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: posts, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.site.test]
  rules:
  - {matches: [{path: {value: /posts}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: blog, namespace: blog}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [www.site.test]
  rules:
  - {matches: [{path: {value: /blog}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: empty, namespace: free}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [a.empty.site.test]
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
