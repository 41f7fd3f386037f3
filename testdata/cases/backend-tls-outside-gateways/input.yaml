# Configured TLS is used: a BackendTLSPolicy, backend.tls beside appProtocol, and a main Mapping's backend.tls for its canary.
# An unusable BackendTLSPolicy closes the routes and guards that need it.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: web, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: next, namespace: shop}, spec: {ports: [{name: web, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: declared, namespace: shop}, spec: {ports: [{name: web, port: 80, appProtocol: https}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: private, namespace: shop}, spec: {ports: [{name: web, port: 80, appProtocol: https}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: broken, namespace: shop}, spec: {ports: [{name: web, port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: private, namespace: shop}, spec: {targetRefs: [{group: '', kind: Service, name: private}], validation: {hostname: private.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: broken, namespace: shop}, spec: {targetRefs: [{group: '', kind: Service, name: broken}], validation: {hostname: broken.test, caCertificateRefs: [{group: '', kind: ConfigMap, name: missing}]}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: private, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: private.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: private, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: unverified, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: unverified.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: declared, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: verified, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: verified.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: declared, port: {number: 80}}}}]}}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: verified, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: verified}]
  backend: {tls: {}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: broken, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: broken.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: broken, port: {number: 80}}}}]}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: broken, namespace: shop}, spec: {hostname: '*', prefix: /broken/, service: broken}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: guarded, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: guarded.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: guarded, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: guarded}]
  externalAuth: {http: {url: 'http://broken'}, failOpen: true}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: main, namespace: shop}, spec: {hostname: '*', prefix: /, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: canary, namespace: shop}, spec: {hostname: '*', prefix: /, service: next, weight: 10}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: main, namespace: shop}
spec:
  targetRefs: [{group: getambassador.io, kind: Mapping, name: main}]
  backend: {tls: {}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: canary, namespace: shop}
spec:
  targetRefs: [{group: getambassador.io, kind: Mapping, name: canary}]
  timeouts: {request: 9s}
