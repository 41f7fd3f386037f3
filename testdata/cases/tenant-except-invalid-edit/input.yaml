# While an entry of except is invalid, the previous exceptions stay.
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
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: site}
spec:
  owner: site@example.com
  namespaces: [site]
  hosts: ['*.site.test']
  except: [blog.stie.test]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: all, namespace: site}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ['*.site.test']
  rules:
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
