# Rule a requires a token with an audience and a claim. On rule b, a token from a cookie is optional.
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
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: a, matches: [{path: {value: /a}}], backendRefs: [{name: web, port: 80}]}
  - {name: b, matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}]
  jwt:
    providers:
    - issuer: https://a.test
      audiences: [shop]
      jwksSecretRef: {name: keys}
      requiredClaims: [{name: groups, values: [staff]}]
      claimsToHeaders: [{claim: sub, header: x-user}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  jwt:
    optional: true
    providers: [{issuer: "https://b.test", jwksSecretRef: {name: keys}, from: [{cookie: token}]}]
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, stringData: {jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}'}}
