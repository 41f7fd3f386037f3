# An exception makes a host shared, so the tenant's Host no longer applies. The routes that it guarded close, and the others serve, also without stored state.
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: site}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: site}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: site}
spec: {owner: site@example.com, namespaces: [site], hosts: [a.test, b.test, c.test], except: [a.test/blog, b.test/blog, c.test/blog]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: site}
spec: {targetRefs: [{group: getambassador.io, kind: Host, name: b}], ipAllow: [192.0.2.1/32]}
---
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: https, namespace: default}
spec: {port: 443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: default}
spec: {hostname: '*', tlsSecret: {name: cert}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: a, namespace: site}
spec: {hostname: a.test, tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: b, namespace: site}
spec: {hostname: b.test, tlsSecret: {name: cert}}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: a, namespace: site}
spec: {hostname: a.test, prefix: /, service: web}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: b, namespace: site}
spec: {hostname: b.test, prefix: /, service: web}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: c, namespace: site}
spec: {hostname: c.test, prefix: /, service: web}
