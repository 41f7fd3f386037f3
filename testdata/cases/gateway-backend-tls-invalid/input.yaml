# A backend whose TLS settings cannot be used gets no requests. One valid CA certificate is enough.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: $PEM}}
---
{apiVersion: v1, kind: Service, metadata: {name: no-name, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: unknown-set, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: no-ca, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: ca-kind, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: one-valid-ca, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: system, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: no-certificate, namespace: shop}, spec: {gatewayClassName: chancery, tls: {backend: {clientCertificateRef: {name: absent}}}, listeners: [{name: http, port: 81, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: no-name, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: no-name}], validation: {hostname: web.test, wellKnownCACertificates: System, subjectAltNames: [{type: URI}]}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: unknown-set, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: unknown-set}], validation: {hostname: web.test, wellKnownCACertificates: Mozilla}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: no-ca, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: no-ca}], validation: {hostname: web.test, caCertificateRefs: []}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: ca-kind, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: ca-kind}], validation: {hostname: web.test, caCertificateRefs: [{group: "", kind: Service, name: ca}]}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: one-valid-ca, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: one-valid-ca}], validation: {hostname: web.test, caCertificateRefs: [{group: "", kind: ConfigMap, name: absent}, {group: "", kind: ConfigMap, name: ca}]}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: system, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: system}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: absent, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: absent}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: target-kind, namespace: shop}, spec: {targetRefs: [{group: example.com, kind: Bucket, name: system}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /no-name}}], backendRefs: [{name: no-name, port: 80}]}
  - {matches: [{path: {value: /unknown-set}}], backendRefs: [{name: unknown-set, port: 80}]}
  - {matches: [{path: {value: /no-ca}}], backendRefs: [{name: no-ca, port: 80}]}
  - {matches: [{path: {value: /ca-kind}}], backendRefs: [{name: ca-kind, port: 80}]}
  - {matches: [{path: {value: /one-valid-ca}}], backendRefs: [{name: one-valid-ca, port: 80}]}
---
# Only the Gateway without its client certificate fails.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: both, namespace: shop}
spec:
  parentRefs: [{name: edge}, {name: no-certificate}]
  hostnames: [both.test]
  rules:
  - {backendRefs: [{name: system, port: 80}]}
