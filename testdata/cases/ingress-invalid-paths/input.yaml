# An invalid path is not served. A valid path with an invalid backend responds with 503.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: space, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: "/a b", pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: delete, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: "/a\x7fb", pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: fragment, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: "/a#b", pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: final-dot, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /a/., pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: final-dots, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /a/.., pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: no-service-name, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /unnamed, pathType: Prefix, backend: {service: {name: "", port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: negative-port, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /negative, pathType: Prefix, backend: {service: {name: web, port: {number: -1}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: port-named-0, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /zero, pathType: Prefix, backend: {service: {name: web, port: {name: "0"}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1beta1, kind: Ingress, metadata: {name: beta-without-name, namespace: app}, spec: {ingressClassName: chancery, rules: [{host: a.test, http: {paths: [{path: /beta, backend: {servicePort: 80}}]}}]}}
