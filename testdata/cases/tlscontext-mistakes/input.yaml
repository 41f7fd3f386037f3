# The diagnostic of a TLSContext names the invalid field, and a Mapping never falls back to clear text or to an unverified server.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: app}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, stringData: {ca.crt: $PEM}}
---
{apiVersion: v1, kind: Secret, metadata: {name: text-crl, namespace: app}, stringData: {crl.pem: text}}
---
{apiVersion: v1, kind: Secret, metadata: {name: certificate-crl, namespace: app}, stringData: {crl.pem: $PEM}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: reversed-versions, namespace: app}, spec: {min_tls_version: v1.3, max_tls_version: v1.2}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: valid-versions, namespace: app}, spec: {min_tls_version: v1.2, max_tls_version: v1.3}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: long-protocol, namespace: app}, spec: {alpn_protocols: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: missing-ca, namespace: app}, spec: {ca_secret: absent, crl_secret: text-crl}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: crl-without-pem, namespace: app}, spec: {ca_secret: ca, crl_secret: text-crl}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: crl-of-other-type, namespace: app}, spec: {ca_secret: ca, crl_secret: certificate-crl}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: crl-with-ca-file, namespace: app}, spec: {cacert_chain_file: /ca.pem, crl_secret: text-crl}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: crl-without-ca, namespace: app}, spec: {crl_secret: text-crl}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: optional-client-certificate, namespace: app}, spec: {hosts: [a.example.com], cert_required: false}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: client-certificate-without-hosts, namespace: app}, spec: {cert_required: true, ca_secret: ca}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: versions, namespace: app}, spec: {hostname: "*", prefix: /versions/, service: web, tls: reversed-versions}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: ca, namespace: app}, spec: {hostname: "*", prefix: /ca/, service: web, tls: missing-ca}}
