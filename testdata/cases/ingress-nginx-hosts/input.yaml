# In a class of ingress-nginx, a default backend serves only the hosts of its Ingress, and a rule without paths reserves its host.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: nginx}, spec: {controller: k8s.io/ingress-nginx}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: errors, namespace: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: wild, namespace: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: own-default, namespace: app}, spec: {ingressClassName: nginx, defaultBackend: {service: {name: errors, port: {number: 80}}}, rules: [{host: a.test, http: {paths: [{path: /a, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: wildcard, namespace: app}, spec: {ingressClassName: nginx, rules: [{host: "*.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: wild, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: reserved, namespace: app}, spec: {ingressClassName: nginx, rules: [{host: reserved.example.com}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: reserved-and-guarded, namespace: app, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://auth.test"}}, spec: {ingressClassName: nginx, rules: [{host: guarded.test}]}}
---
# A rule without a host yields to the rules of a.test, unless it is a challenge.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: no-host, namespace: app}, spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /any, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}, {path: /.well-known/acme-challenge/token, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
