# A label that selects the UDP Listener does not free a tenant's Host or an Ingress from the guards of a wildcard that only TCP serves.
# Over HTTP/3, shop.office.test has the RoutePolicy, and the names below mtls.test get 421, although a team's wildcard covers them.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tcp, namespace: default}, spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: udp, namespace: default}, spec: {port: 8443, protocolStack: [TLS, HTTP, UDP], securityModel: XFP, hostBinding: {namespace: {from: ALL}, selector: {matchLabels: {quic: "yes"}}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: star, namespace: default, labels: {quic: "yes"}}, spec: {hostname: "*", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: mtls, namespace: default}, spec: {hostname: "*.mtls.test", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: office, namespace: default}, spec: {hostname: "*.office.test", tlsSecret: {name: cert}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: default}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: office}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.mtls.test, shop.office.test, api.mtls.test]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: mtls, namespace: shop, labels: {quic: "yes"}}, spec: {hostname: "shop.mtls.test", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: office, namespace: shop, labels: {quic: "yes"}}, spec: {hostname: "shop.office.test", tlsSecret: {name: cert}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: team, namespace: team, labels: {quic: "yes"}}, spec: {hostname: "*.test", tlsSecret: {name: cert}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: blog, namespace: team, labels: {quic: "yes"}, annotations: {kubernetes.io/ingress.class: ambassador}}, spec: {tls: [{hosts: [blog.mtls.test], secretName: cert}], rules: [{host: blog.mtls.test, http: {paths: [{path: /blog, pathType: Prefix, backend: {service: {name: blog, port: {number: 80}}}}]}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: blog, namespace: team}, spec: {ports: [{port: 80}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: default}, spec: {hostname: "*", prefix: /, service: web}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: team}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
