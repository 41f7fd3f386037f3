# Above maxRouteHeapMiB, the heaviest route object responds with 503. The rule that strips /de keeps the guard that it inherits.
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
kind: Tenant
metadata: {name: shop}
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test], maxRouteHeapMiB: 1}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: home, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - backendRefs: [{name: web, port: 80}]
  - matches: [{path: {value: /de}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: web, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: api, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - backendRefs: [{name: web, port: 80}]
    matches:
    - path: {value: /api/a}
    - path: {value: /api/b}
    - path: {value: /api/c}
    - path: {value: /api/d}
    - path: {value: /api/e}
    - path: {value: /api/f}
    - path: {value: /api/g}
    - path: {value: /api/h}
    - path: {value: /api/i}
    - path: {value: /api/j}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: partners, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: api}]
  ipAllow: [10.0.0.0/8]
  cors:
    allowOrigins: [
      'https://*.c0.example.net', 'https://*.c1.example.net', 'https://*.c2.example.net', 'https://*.c3.example.net',
      'https://*.c4.example.net', 'https://*.c5.example.net', 'https://*.c6.example.net', 'https://*.c7.example.net',
      'https://*.c8.example.net', 'https://*.c9.example.net', 'https://*.c10.example.net', 'https://*.c11.example.net',
      'https://*.c12.example.net', 'https://*.c13.example.net', 'https://*.c14.example.net', 'https://*.c15.example.net',
      'https://*.c16.example.net', 'https://*.c17.example.net', 'https://*.c18.example.net', 'https://*.c19.example.net',
      'https://*.c20.example.net', 'https://*.c21.example.net', 'https://*.c22.example.net', 'https://*.c23.example.net',
      'https://*.c24.example.net', 'https://*.c25.example.net', 'https://*.c26.example.net', 'https://*.c27.example.net',
      'https://*.c28.example.net', 'https://*.c29.example.net', 'https://*.c30.example.net', 'https://*.c31.example.net',
      'https://*.c32.example.net', 'https://*.c33.example.net', 'https://*.c34.example.net', 'https://*.c35.example.net',
      'https://*.c36.example.net', 'https://*.c37.example.net', 'https://*.c38.example.net', 'https://*.c39.example.net',
      'https://*.c40.example.net', 'https://*.c41.example.net', 'https://*.c42.example.net', 'https://*.c43.example.net',
      'https://*.c44.example.net', 'https://*.c45.example.net', 'https://*.c46.example.net', 'https://*.c47.example.net',
      'https://*.c48.example.net', 'https://*.c49.example.net', 'https://*.c50.example.net', 'https://*.c51.example.net',
      'https://*.c52.example.net', 'https://*.c53.example.net', 'https://*.c54.example.net', 'https://*.c55.example.net',
      'https://*.c56.example.net', 'https://*.c57.example.net', 'https://*.c58.example.net', 'https://*.c59.example.net',
      'https://*.c60.example.net', 'https://*.c61.example.net', 'https://*.c62.example.net', 'https://*.c63.example.net',
      'https://*.c64.example.net', 'https://*.c65.example.net', 'https://*.c66.example.net', 'https://*.c67.example.net',
      'https://*.c68.example.net', 'https://*.c69.example.net', 'https://*.c70.example.net', 'https://*.c71.example.net',
    ]
