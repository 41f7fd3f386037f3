# Without the Wasm module, an annotation of ingress-nginx that restricts access closes the paths that it would guard.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: other}, spec: {controller: example.com/other}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80}]}}
---
# A guard of a whole host closes the other Ingresses of that host too.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: host-guard, namespace: app, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;"}}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /guard, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: peer, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /peer, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
# These guards do not count: one is on a canary, one is listed as ignored, and one is for another controller.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: canary, namespace: app, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;", nginx.ingress.kubernetes.io/canary: "true"}}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: /canary, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ignored, namespace: app, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;", nginx.ingress.kubernetes.io/proxy-body-size: 1m, chancery.dev/ignore-annotations: nginx.ingress.kubernetes.io/server-snippet}}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: /ignored, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: foreign, namespace: app, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;"}}, spec: {ingressClassName: other, rules: [{host: b.test, http: {paths: [{path: /foreign, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: open, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: /open, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
# With rewrite-target, ingress-nginx ignores the case of a path.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: rewritten, namespace: app, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://auth.test", nginx.ingress.kubernetes.io/rewrite-target: /}}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: /admin, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
# Envoy cannot run a lookahead, so the literal start of the path is closed.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: lookahead, namespace: app, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://auth.test"}}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: "/apis?(?!public)", pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
# Only in a class of Kong does "/~" mark a regular expression.
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: tilde, namespace: app, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://auth.test"}}, spec: {ingressClassName: chancery, rules: [{host: b.test, http: {paths: [{path: /~/user, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
