# A namespace without a Tenant needs a ReferenceGrant for a tenant's Service or Secret, also behind an ExternalName Service or in a guard.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: public, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: public, namespace: shop}, spec: {from: [{group: getambassador.io, kind: Mapping, namespace: sandbox}], to: [{group: "", kind: Service, name: public}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: direct, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /direct/, service: web.shop}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: long, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /long/, service: web.shop.svc.cluster.local}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: granted, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /granted/, service: public.shop}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: blog, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /blog/, service: web.blog}}
---
{apiVersion: v1, kind: Service, metadata: {name: alias, namespace: sandbox}, spec: {type: ExternalName, externalName: web.shop.svc.cluster.local}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: alias, namespace: sandbox}, spec: {ingressClassName: chancery, rules: [{host: "sandbox.test", http: {paths: [{path: /alias, pathType: Prefix, backend: {service: {name: alias, port: {number: 80}}}}]}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: guarded, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /guarded/, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: guarded, namespace: sandbox}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: guarded}], externalAuth: {http: {url: "http://web.shop.svc"}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: client, namespace: sandbox}, spec: {secret: cert.shop}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: client, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /client/, service: web, tls: client}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: secure, namespace: sandbox}, spec: {hostname: secure.test, tlsSecret: {name: cert, namespace: shop}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: platform, namespace: default}, spec: {hostname: platform.test, prefix: /, service: web.shop}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: pod, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /pod/, service: web-0.web.shop}}
---
# This public name only ends like the tenant's namespace.
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: external, namespace: sandbox}, spec: {hostname: sandbox.test, prefix: /external/, service: www.example.shop}}
