# A Tenant's hosts and a route policy limit both APIs on a shared host.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, annotations: {chancery.dev/serves-ingresses: "true"}},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: a@example.com, namespaces: [shop], hosts: [shop.test]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: blog}, spec: {owner: a@example.com, namespaces: [blog], hosts: [blog.test]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: no-debug, namespace: default}
spec:
  rego: |
    package chancery.route.no_debug

    deny contains "a debug path is public" if startswith(input.route.match.path, "/debug")
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /web, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: shop},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: debug, namespace: shop},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /debug/old, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: debug, namespace: shop},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /debug/new}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: other, namespace: blog},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /old, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other, namespace: blog},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /new}}], backendRefs: [{name: web, port: 80}]}]}}
