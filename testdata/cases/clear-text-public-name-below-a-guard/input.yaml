# A name that a public HTTPS listener serves keeps its clear text, although a wider listener requires client certificates.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY, ca.crt: $CERT}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default}, spec: {gatewayClassName: chancery, tls: {frontend: {default: {}, perPort: [{port: 9443, tls: {validation: {caCertificateRefs: [{group: "", kind: Secret, name: tls}]}}}]}}, listeners: [{name: http, port: 8080, protocol: HTTP}, {name: public, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: tls}]}}, {name: admin, port: 9443, protocol: HTTPS, hostname: admin.example.com, tls: {certificateRefs: [{name: tls}]}}, {name: partners, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: default}, spec: {parentRefs: [{name: main}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
