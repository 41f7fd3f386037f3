# A missing Secret closes only the requests that need it.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{name: office, matches: [{path: {value: /office}}], backendRefs: [{name: web, port: 80}]}, {name: inline, matches: [{path: {value: /inline}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: split, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [split.test], rules: [{name: private, matches: [{path: {value: /private}}], backendRefs: [{name: web, port: 80}]}, {name: public, matches: [{path: {value: /public}}], backendRefs: [{name: web, port: 80}]}]}}
---
# The office needs no token, so it needs no keys.
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: office}], jwt: {providers: [{issuer: a, jwksSecretRef: {name: missing}}]}, skipAuthenticationFrom: [10.0.0.0/8]}}
---
# This guard reads no Secret.
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: inline, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: inline}], jwt: {optional: true, providers: [{issuer: a, jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}'}]}}}
---
# The warning about the missing issuer does not close the exempt rule.
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: token, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: split}], jwt: {providers: [{jwksSecretRef: {name: missing}}]}, optionalGuards: [jwt]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: public, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: split, sectionName: public}], skipGuards: [jwt]}}
