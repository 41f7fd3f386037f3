# Clear text keeps its redirect while the CA of a clientValidation is missing or invalid, or the setting is misspelled. Optional certificates, other errors and routes that name the HTTP listener keep clear text.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: garbled, namespace: shop}, data: {ca.crt: garbled}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: clients, namespace: shop}
data:
  client.yaml: |
    listeners:
      missing: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: absent}]}}
      invalid: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: garbled}]}}
      optional: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: absent}], mode: AllowInsecureFallback}}
      unreadable: {clientValidation: {caCertificateRef: [{kind: ConfigMap, name: absent}]}}
      misspelled: {clientValidaton: {caCertificateRefs: [{kind: ConfigMap, name: absent}]}}
      other: {minTLSVerson: "1.3"}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: missing, hostname: missing.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
  - {name: invalid, hostname: invalid.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
  - {name: optional, hostname: optional.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
  - {name: unreadable, hostname: unreadable.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
  - {name: misspelled, hostname: misspelled.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
  - {name: other, hostname: other.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: ["*.example.com"], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: named, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: http}, {name: edge, sectionName: missing}], hostnames: [missing.example.com], rules: [{matches: [{path: {value: /named}}], backendRefs: [{name: web, port: 80}]}]}}
