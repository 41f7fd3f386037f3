# Outside the platform namespaces, a rule without a host takes no path on a host that only other namespaces serve.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: sandbox}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: probe, namespace: sandbox}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: probe, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: probe, namespace: sandbox}, spec: {ingressClassName: chancery, rules: [{http: {paths: [{path: /ping, pathType: Prefix, backend: {service: {name: probe, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: probe, namespace: default}, spec: {ingressClassName: chancery, rules: [{http: {paths: [{path: /health, pathType: Prefix, backend: {service: {name: probe, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: blog}, spec: {ingressClassName: chancery, rules: [{host: "blog.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: mapping, namespace: blog}, spec: {hostname: mapping.test, prefix: /, service: web}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: sandbox}, spec: {ingressClassName: chancery, rules: [{host: "sandbox.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shared, namespace: blog}, spec: {ingressClassName: chancery, rules: [{host: "shared.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shared, namespace: sandbox}, spec: {ingressClassName: chancery, rules: [{host: "shared.test", http: {paths: [{path: /sandbox, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: wildcard, namespace: blog}, spec: {ingressClassName: chancery, rules: [{host: "*.apps.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: app, namespace: sandbox}, spec: {ingressClassName: chancery, rules: [{host: "sandbox.apps.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
