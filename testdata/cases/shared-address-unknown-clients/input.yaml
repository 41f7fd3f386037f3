# An invalid setting for proxies in chancery-defaults closes the address guards of both APIs on a shared host.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, annotations: {chancery.dev/serves-ingresses: "true"}},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'trustedProxies: [proxy]'}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [10.0.0.0/8]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: open, namespace: shop},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: guarded, namespace: shop, annotations: {chancery.dev/route-policies: office}},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /old, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: guarded, namespace: shop, annotations: {chancery.dev/route-policies: office}},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /new}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: open, namespace: shop},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: web, port: 80}]}]}}
