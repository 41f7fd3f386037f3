# A header filter cannot change Host, and the core API group is not named core. Each error names its fix.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{group: core, kind: Secret, name: cert}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /host}}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: Host, value: web.test}]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /group}}], backendRefs: [{group: core, kind: Service, name: web, port: 80}]}
  - {matches: [{path: {value: /}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: db, namespace: shop}
spec:
  targetRefs: [{group: core, kind: Service, name: db}]
  validation: {hostname: db.test, caCertificateRefs: [{group: core, kind: ConfigMap, name: ca}]}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: legacy, namespace: shop}
spec: {hostname: legacy.test, prefix: /, service: web, add_request_headers: {Host: {value: web.test}}}
