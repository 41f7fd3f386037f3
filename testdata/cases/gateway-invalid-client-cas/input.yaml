# A listener without a usable CA certificate closes. It never admits every client instead.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: $PEM}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: other}, data: {ca.crt: $PEM}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  tls:
    frontend:
      default: {}
      perPort:
      - {port: 441, tls: {validation: {caCertificateRefs: []}}}
      - {port: 442, tls: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: ca, namespace: other}]}}}
      - {port: 443, tls: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: absent}]}}}
      - {port: 444, tls: {validation: {caCertificateRefs: [{group: "", kind: Service, name: web}]}}}
      - {port: 445, tls: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]}}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: none, port: 441, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: no-grant, port: 442, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: missing, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: kind, port: 444, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: tls, port: 445, protocol: TLS, tls: {certificateRefs: [{name: cert}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
