# The objects that the examples of docs/reference may refer to. TestReferenceExamplesCompile adds the TLS Secrets shop/shop, shop/shop-tls,
# chancery/wildcard and certificates/wildcard, and the ConfigMap shop/partners with a CA certificate.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  infrastructure:
    parametersRef: {group: "", kind: ConfigMap, name: clients}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: shop}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: shop}, data: {client.yaml: "{}"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: chancery}
spec:
  gatewayClassName: chancery
  allowedListeners: {namespaces: {from: All}}
  listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: chancery-defaults, namespace: chancery}
data:
  defaults.yaml: |
    rateLimitServer: {url: "http://ratelimit.chancery:8081"}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.example.com]
  rules:
  - {name: main, backendRefs: [{name: web, port: 80}]}
  - {name: admin, matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: api, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [api.example.com]
  rules: [{backendRefs: [{name: api, port: 80}]}]
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web-canary, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: postgres, namespace: shop}, spec: {ports: [{port: 5432}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: auth, namespace: shop}, spec: {ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: oauth2-proxy, namespace: shop}, spec: {ports: [{port: 4180}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "anna:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}
---
{apiVersion: v1, kind: Secret, metadata: {name: clients, namespace: shop}, stringData: {api-keys: "billing:example-key"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: shop}, stringData: {client-id: shop, client-secret: example-secret}}
---
{apiVersion: v1, kind: Service, metadata: {name: vault, namespace: shop}, spec: {ports: [{port: 8200}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: broker, namespace: shop}, spec: {ports: [{port: 1883}]}}
