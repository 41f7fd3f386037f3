# A provider with remote keys must name its application, unless the policy accepts any audience. A null in a guard is an error.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: web, port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: missing, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [missing.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: missing, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: missing}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: null-claims, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [null-claims.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: null-claims, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: null-claims}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}, audiences: [shop], requiredClaims: null}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: user, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [user.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: user, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: user}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}, requiredClaims: [{name: sub, values: [ann]}]}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: client, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [client.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: client, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: client}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}, requiredClaims: [{name: azp, values: [shop]}]}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: annotated, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [annotated.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: annotated, namespace: shop, annotations: {chancery.dev/any-audience: "true"}}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: annotated}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: each-rule, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [each-rule.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: each-rule, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: each-rule}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}}]}
  authorization: {allow: [{claims: [{name: appid, values: [shop]}]}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: one-rule, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [one-rule.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: one-rule, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: one-rule}]
  jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/keys'}}]}
  authorization: {allow: [{claims: [{name: appid, values: [shop]}]}, {addresses: [192.0.2.0/24]}]}
