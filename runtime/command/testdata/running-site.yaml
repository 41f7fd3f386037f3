# The tests replace the $NAMES. Every server is on loopback. Each text that starts with "s3cret" is a credential.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: $HTTP, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: https, port: $TLS, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: cert}]}, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {defaults.yaml: "accessLog: {routeLevels: true}"}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: other, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "s3cretUser:{SHA}hvfkN/qlp/zhXR3cuerq6jd2Z7g="}}
---
{apiVersion: v1, kind: Secret, metadata: {name: clients, namespace: shop}, stringData: {api-keys: "billing:s3cretKey"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: default}, stringData: {client-id: shop, client-secret: s3cretClient}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: headers, namespace: shop}
spec:
  parentRefs: [{name: public, namespace: default}]
  hostnames: [shop.example.com]
  rules:
  - matches: [{path: {value: /headers}, headers: [{name: x-a, value: s3cretMatch}], queryParams: [{name: k, value: s3cretQuery}]}]
    filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-token, value: s3cretHeader}]}}]
    backendRefs: [{name: web, port: 80}]
  - matches: [{path: {value: /headers}, headers: [{name: x-b, value: "on"}], queryParams: [{name: k, value: "on"}]}]
    backendRefs: [{name: other, port: 80}]
