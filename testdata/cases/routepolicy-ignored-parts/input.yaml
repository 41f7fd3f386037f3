# Each policy has one part without the effect that its author expects. It gets a warning, and the rest applies.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{name: auth, matches: [{path: {value: /auth}}], backendRefs: [{name: web, port: 80}]}, {name: ca, matches: [{path: {value: /ca}}], backendRefs: [{name: web, port: 80}]}, {name: claim, matches: [{path: {value: /claim}}], backendRefs: [{name: web, port: 80}]}, {name: skip, matches: [{path: {value: /skip}}], backendRefs: [{name: web, port: 80}]}, {name: set, matches: [{path: {value: /set}}], backendRefs: [{name: web, port: 80}]}, {name: remove, matches: [{path: {value: /remove}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: router-header-from-server, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: auth}], externalAuth: {http: {url: "http://auth"}, responseHeaders: [x-envoy-retry-on, x-user]}, authorization: {allow: [{headers: [{name: x-user, values: [anna]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: ca-without-discovery, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: ca}], jwt: {providers: [{issuer: a, jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}', caSecretRef: {name: ca}}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: claim-split-at-dot, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: claim}], jwt: {providers: [{issuer: a, jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}'}]}, authorization: {allow: [{claims: [{name: example.com/role, values: [guest]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: skip-without-login, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: skip}], ipAllow: [192.0.2.0/24], skipAuthenticationFrom: [10.0.0.0/8]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: server-set, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: set}], responseHeaders: {set: {server: shop}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: server-removed, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: remove}], responseHeaders: {remove: [server]}}}
