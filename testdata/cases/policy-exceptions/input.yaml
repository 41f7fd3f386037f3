# An exception waives the policy for its target until it expires.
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
metadata: {name: timeouts, namespace: default}
spec:
  library: timeouts_bounded
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: waived, namespace: default}
spec:
  policy: timeouts
  target: {kind: HTTPRoute, namespace: shop, name: waived}
  owner: anna@example.com
  reason: The export is slow.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: expired, namespace: default}
spec:
  policy: timeouts
  target: {kind: HTTPRoute, namespace: shop, name: expired}
  owner: anna@example.com
  reason: The export is slow.
  expires: "2020-01-01T00:00:00Z"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: waived, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /waived}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: expired, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /expired}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: other, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /other}}], backendRefs: [{name: web, port: 80}]}
