# A guard of the route replaces another gateway's policy. A rate limit or an optional JWT does not.
# In place of a login, an allow list gets a warning, and a deny list does not count.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "anna:{SHA}w0mcJylzCn+AfvuGdqkty2+KP48="}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: shop}, stringData: {jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}'}}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: login, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: bare}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: limited}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: optional}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: password}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: office}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: denied}]
  basicAuth: {users: {name: users}}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: rules, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: listed}]
  authorization: {defaultAction: Deny}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: bare, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /bare}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: limited, namespace: shop, annotations: {chancery.dev/route-policies: rate}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /limited}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: rate, namespace: shop}
spec:
  localRateLimit: {requests: 5, unit: Second}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: optional, namespace: shop, annotations: {chancery.dev/route-policies: optional}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /optional}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: optional, namespace: shop}
spec:
  jwt: {optional: true, providers: [{issuer: "https://id.test", jwksSecretRef: {name: keys}}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: password, namespace: shop, annotations: {chancery.dev/route-policies: password}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /password}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: password, namespace: shop}
spec:
  basicAuth: {secretRef: {name: users}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: office, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /office}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: listed, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /listed}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  ipAllow: [192.0.2.0/24]
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: denied, namespace: shop, annotations: {chancery.dev/route-policies: deny}}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /denied}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: deny, namespace: shop}
spec:
  ipDeny: [203.0.113.0/24]
