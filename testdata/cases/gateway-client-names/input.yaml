# subjectAltNames limits one listener. Where Envoy would ignore the names, or no certificate can have one, the listener closes.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: $PEM}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: clients, namespace: shop}
data:
  client.yaml: |
    listeners:
      named:
        clientValidation:
          caCertificateRefs: [{kind: ConfigMap, name: ca}]
          subjectAltNames: ["spiffe://example.com/job", anna.example.com, 192.0.2.7]
      any: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}]}}
      lenient: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], subjectAltNames: [anna], mode: AllowInsecureFallback}}
      empty: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], subjectAltNames: []}}
      unset: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], subjectAltNames: null}}
      wildcard: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], subjectAltNames: ["*.example.com"]}}
      prefix: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], subjectAltNames: ["DNS:anna.example.com"]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}
  listeners:
  - {name: named, hostname: named.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: any, hostname: any.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: lenient, hostname: lenient.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: empty, hostname: empty.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: unset, hostname: unset.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: wildcard, hostname: wildcard.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: prefix, hostname: prefix.example.com, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}
