# A route without a Tenant gets a warning if it loses a host in a Tenant's paths, and only a note if it loses one in hosts.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: example, port: 80, protocol: HTTP, hostname: '*.example', allowedRoutes: {namespaces: {from: All}}}
  - {name: test, port: 80, protocol: HTTP, hostname: '*.test', allowedRoutes: {namespaces: {from: All}}}
  - {name: api, port: 80, protocol: HTTP, hostname: api.org, allowedRoutes: {namespaces: {from: All}}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  hosts: [shop.example]
  paths: [{host: www.test, prefix: /shop}, {host: api.org, prefix: /shop}]
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: wiki}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: wildcard, namespace: wiki}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ['*.test']
  rules:
  - {matches: [{path: {value: /wiki}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: every-listener, namespace: wiki}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /all}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: whole-host, namespace: wiki}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ['*.example']
  rules:
  - {matches: [{path: {value: /wiki}}], backendRefs: [{name: web, port: 80}]}
