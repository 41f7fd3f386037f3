# Client settings that name no fitting listener get a warning. The others apply to their own port or listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: $PEM}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: clients, namespace: shop}
data:
  client.yaml: |
    httpsRedirect: true
    http3: true
    defaultListener: http
    tlsTerminatedPorts: [81, 443]
    alpnProtocols: [http/1.1, h2]
    ports:
      8080: {trustedHops: 1}
      444: {proxyProtocol: true}
    listeners:
      lenient: {forwardClientCertificate: true, clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}], mode: AllowInsecureFallback}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: invalid, port: 0, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: lenient, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: proxied, port: 444, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}
  - {name: terminated, port: 81, protocol: HTTP}
---
# The scheme is https, so the location omits port 443.
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: moved, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: terminated}], hostnames: [shop.example.com], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: next.test, port: 443}}]}]}}
