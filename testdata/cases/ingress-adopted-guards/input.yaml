# An annotation of an adopted class' controller that restricts access closes its paths. So does the absence of a scheme for AWS.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: kong}, spec: {controller: ingress-controllers.konghq.com/kong}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: alb}, spec: {controller: ingress.k8s.aws/alb}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: guarded, namespace: app, annotations: {konghq.com/plugins: jwt}}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: kong-regex, namespace: app, annotations: {konghq.com/plugins: jwt}}, spec: {ingressClassName: kong, rules: [{host: kong.test, http: {paths: [{path: "/~/v[0-9]", pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: kong-default, namespace: app}, spec: {ingressClassName: kong, defaultBackend: {service: {name: guarded, port: {number: 80}}}, rules: [{host: kong.test}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: public, namespace: app, annotations: {alb.ingress.kubernetes.io/scheme: internet-facing}}, spec: {ingressClassName: alb, rules: [{host: alb.test, http: {paths: [{path: /public, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: no-scheme, namespace: app}, spec: {ingressClassName: alb, rules: [{host: alb.test, http: {paths: [{path: /default, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: unreadable-mtls, namespace: app, annotations: {alb.ingress.kubernetes.io/scheme: internet-facing, alb.ingress.kubernetes.io/mutual-authentication: "verify"}}, spec: {ingressClassName: alb, rules: [{host: mtls.test, http: {paths: [{path: /, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: guard-of-other-controller, namespace: app, annotations: {alb.ingress.kubernetes.io/scheme: internet-facing, konghq.com/plugins: jwt}}, spec: {ingressClassName: alb, rules: [{host: alb.test, http: {paths: [{path: /open, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
