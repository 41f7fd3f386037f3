# tls_floor accepts an Ingress that forbids HTTP, if its clear text is redirected. That needs a certificate.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: tls, namespace: default}, spec: {library: tls_floor}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: only, namespace: shop, annotations: {kubernetes.io/ingress.allow-http: "false"}}, spec: {ingressClassName: chancery, tls: [{hosts: [only.test], secretName: tls}], rules: [{host: only.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: plain, namespace: shop}, spec: {ingressClassName: chancery, tls: [{hosts: [plain.test], secretName: tls}], rules: [{host: plain.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: uncertified, namespace: shop, annotations: {kubernetes.io/ingress.allow-http: "false"}}, spec: {ingressClassName: chancery, rules: [{host: uncertified.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
