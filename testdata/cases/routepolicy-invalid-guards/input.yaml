# Each policy has one mistake in a guard or target, which its name describes. An error closes the target.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, type: Opaque, stringData: {jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}', api-keys: "billing:example-key"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: empty, namespace: shop}, type: Opaque}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {defaults.yaml: 'rateLimitServer: {url: "http://limits:8081"}'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: only-invalid-keys, namespace: shop}, stringData: {api-keys: billing}}
---
{apiVersion: v1, kind: Secret, metadata: {name: only-comments, namespace: shop}, stringData: {api-keys: "# none yet"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: blank, namespace: shop}, stringData: {header-value: " "}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: deny-value-pattern, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], authorization: {deny: [{claims: [{name: email, values: ["*@example.com"]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: deny-claim-pattern, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], authorization: {deny: [{claims: [{name: "role*", values: [guest]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: claim-without-name, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwksSecretRef: {name: keys}, requiredClaims: [{name: "", values: [a]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: claim-header-without-name, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwksSecretRef: {name: keys}, claimsToHeaders: [{claim: sub, header: ""}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: jwks-without-keys, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwks: '{}'}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: jwks-with-wrong-type, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwks: '{"keys": [{"d": 1}]}'}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: jwks-with-symmetric-key, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwks: '{"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}'}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: secret-without-name, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwksSecretRef: {name: ""}}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: secret-empty, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], jwt: {providers: [{issuer: a, jwksSecretRef: {name: empty}}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: api-key-with-prefix, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], apiKey: {secretRef: {name: keys}, from: [{header: x-key, prefix: "Key "}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: api-keys-all-invalid, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], apiKey: {secretRef: {name: only-invalid-keys}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: api-keys-only-comments, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], apiKey: {secretRef: {name: only-comments}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: limit-without-unit, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], localRateLimit: {requests: 1, unit: ""}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: descriptor-with-only-a-key, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], globalRateLimit: {descriptors: [{entries: [{key: plan}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: descriptor-with-two-sources, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], globalRateLimit: {descriptors: [{entries: [{key: plan, value: free, header: x-plan}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: restricted-path-pattern, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], restrictedPaths: {prefixes: ["/admin/*"]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: header-secret-blank, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], requestHeaders: {fromSecret: [{name: x-token, secretRef: {name: blank}}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: target-without-name, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: ""}], ipAllow: [10.0.0.0/8]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: invalid-with-selector, namespace: shop}, spec: {targetSelectors: [{matchLabels: {zone: internal}}], ipAllow: [office]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: invalid-without-target, namespace: shop}, spec: {ipAllow: [office]}}
