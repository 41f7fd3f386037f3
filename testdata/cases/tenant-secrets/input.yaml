# A host with another namespace's Secret responds with 503, unless the Tenant lists that Secret.
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: https, namespace: default}
spec:
  port: 8443
  protocol: HTTPS
  securityModel: XFP
  hostBinding: {namespace: {from: ALL}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: certs}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: private, namespace: certs}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  hosts: ["*.example.com"]
  secrets: [certs/wildcard]
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: a, namespace: shop}
spec:
  hostname: a.example.com
  tlsSecret: {name: wildcard, namespace: certs}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: b, namespace: shop}
spec:
  hostname: b.example.com
  tlsSecret: {name: private, namespace: certs}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: web, namespace: shop}
spec:
  hostname: "*.example.com"
  prefix: /
  service: web
