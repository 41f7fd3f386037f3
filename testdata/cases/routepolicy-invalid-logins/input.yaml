# Each policy has one mistake in oidc or externalAuth, which its name describes. An error closes the target.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: client, namespace: shop}, stringData: {client-secret: s}}
---
{apiVersion: v1, kind: Secret, metadata: {name: binary-id, namespace: shop}, data: {client-secret: cw==, client-id: /w==}}
---
{apiVersion: v1, kind: Secret, metadata: {name: two-lines, namespace: shop}, stringData: {client-secret: s, client-id: "a\nb"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: sign-in-outside-ascii, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth/check"}, exactUrl: true, signInUrl: /entrée}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: sign-in-with-fragment, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth/check"}, exactUrl: true, signInUrl: "/login#top"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: context-without-grpc, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth/check"}, exactUrl: true, contextExtensions: {zone: a}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: server-without-url, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {timeout: 1s}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: server-without-host, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http:///check"}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: server-on-port-zero, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth:0"}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: timeout-with-fraction, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth", timeout: 1500us}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: timeout-too-long, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth", timeout: 100001h}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: timeout-zero, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], externalAuth: {http: {url: "http://auth", timeout: 0s}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: only-token-url, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, token: {url: "https://id.test/token"}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: authorization-scheme, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", authorizationUrl: "ftp://id.test/a"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: authorization-without-host, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", authorizationUrl: "https:///a"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: authorization-with-user, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", authorizationUrl: "https://anna@id.test/a"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: authorization-on-port-zero, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", authorizationUrl: "https://id.test:0/a"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: secret-missing, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {issuer: "https://id.test", clientSecretRef: {name: missing}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: client-id-binary, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {issuer: "https://id.test", clientSecretRef: {name: binary-id}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: client-id-with-two-lines, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {issuer: "https://id.test", clientSecretRef: {name: two-lines}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: callback-without-slash, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", redirectPath: callback}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: callback-with-parameter, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", redirectPath: "/callback;v=1"}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: callback-outside-ascii, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", redirectPath: /entrée}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: callback-with-dot, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", redirectPath: /./callback}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: cookie-domain-with-final-dot, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], oidc: {clientId: c, clientSecretRef: {name: client}, issuer: "https://id.test", authorizationUrl: "http://id.test/a", cookieDomain: web.test.}}}
