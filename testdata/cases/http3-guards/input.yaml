# The guards of a port's TCP Listener also count over HTTP/3. In the routes of the UDP Listener, mtls, office and broken get 421.
# The wildcard keeps serving open, which has no guards, and elsewhere, which is on another port. twice has a Host for each Listener.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tcp, namespace: default}, spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: udp, namespace: default}, spec: {port: 8443, protocolStack: [TLS, HTTP, UDP], securityModel: XFP, hostBinding: {namespace: {from: ALL}, selector: {matchLabels: {quic: "yes"}}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: other, namespace: other}, spec: {port: 9443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: wild, namespace: default, labels: {quic: "yes"}}, spec: {hostname: "*.example.com", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: mtls, namespace: default}, spec: {hostname: "mtls.example.com", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: office, namespace: default}, spec: {hostname: "office.example.com", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: open, namespace: default}, spec: {hostname: "open.example.com", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: broken, namespace: default}, spec: {hostname: broken.example.com, tlsSecret: {name: missing}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: elsewhere, namespace: other}, spec: {hostname: "elsewhere.example.com", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: twice, namespace: default}, spec: {hostname: "twice.example.com", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: twice, namespace: other, labels: {quic: "yes"}}, spec: {hostname: "twice.example.com", tlsSecret: {name: cert}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: default}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: office}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: default}, spec: {hostname: "*", prefix: /, service: web}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: other}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
