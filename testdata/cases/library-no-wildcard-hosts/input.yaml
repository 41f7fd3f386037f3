# A route uses exact host names or an allowed wildcard. Without host names, it has those of its listener.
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
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: no-wildcard-hosts, namespace: default}
spec:
  library: no_wildcard_hosts
  parameters: {allowed: ["*.preview.test"]}
  match: {kinds: [HTTPRoute]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: exact, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /exact}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: allowed, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ["*.preview.test"]
  rules:
  - {matches: [{path: {value: /allowed}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: wildcard, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: ["*.shop.test"]
  rules:
  - {matches: [{path: {value: /wildcard}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: everywhere, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  rules:
  - {matches: [{path: {value: /everywhere}}], backendRefs: [{name: web, port: 80}]}
