# The name of a guarded Host with a port gets 421 on the wildcard Host, as for mtls and office. That does not apply to
# plain, which has no guards, to both, whose name has a second Host, or to inner, whose wildcard serves no clear text.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tcp, namespace: default}, spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: star, namespace: default}, spec: {hostname: "*", tlsSecret: {name: cert}, requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: mtls, namespace: default}, spec: {hostname: "mtls.test:8443", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: office, namespace: default}, spec: {hostname: "office.test:8443", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: plain, namespace: default}, spec: {hostname: "plain.test:8443", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: both, namespace: default}, spec: {hostname: "both.test:8443", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: both-public, namespace: default}, spec: {hostname: both.test, requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: secure, namespace: default}, spec: {hostname: "*.secure.test", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: inner, namespace: default}, spec: {hostname: "inner.secure.test:8443", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: default}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: office}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: default}, spec: {hostname: "*", prefix: /, service: web}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
