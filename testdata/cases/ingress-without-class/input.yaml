# Ingresses that name no class where none is the default get a warning, whether they come from a file or a cluster.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: forgotten, namespace: app}, spec: {rules: [{http: {paths: [{path: "/forgotten", pathType: Prefix, backend: {service: {name: s, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: of-others, namespace: app, annotations: {kubernetes.io/ingress.class: nginx}}, spec: {rules: [{http: {paths: [{path: "/of-others", pathType: Prefix, backend: {service: {name: s, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: stored, namespace: app, uid: 4b2d}, spec: {rules: [{http: {paths: [{path: "/stored", pathType: Prefix, backend: {service: {name: s, port: {number: 80}}}}]}}]}}
