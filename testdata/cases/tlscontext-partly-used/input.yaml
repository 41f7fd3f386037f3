# A TCPMapping verifies client certificates only for its own name. The default host must not serve the TLSContext's other names.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: app}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: app}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: clients, namespace: app}, spec: {hosts: [db.example.com, admin.example.com], secret: cert, ca_secret: cert, cert_required: true}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: db, namespace: app}, spec: {port: 9000, host: db.example.com, service: "db:5432"}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: app}, spec: {hostname: "*", prefix: /, service: web}}
