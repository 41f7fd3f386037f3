# Each rule has its own client. Rule a has the default callback below its prefix, and rule b also checks the ID token.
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
  oidc:
    authorizationUrl: https://id.test/authorize
    token: {url: "https://id.test/token"}
    clientId: a
    clientSecretRef: {name: client}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  oidc:
    authorizationUrl: https://id.test/authorize
    token: {url: "https://id.test/token"}
    clientId: b
    clientSecretRef: {name: client}
    clientAuthentication: Basic
    scopes: [email]
    redirectPath: /b/back
    forwardAccessToken: true
    idToken: {issuer: "https://id.test", jwksSecretRef: {name: keys}, requiredClaims: [{name: groups, values: [staff]}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, stringData: {jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: client, namespace: shop}, stringData: {client-secret: example}}
