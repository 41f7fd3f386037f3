# On the address of Ingresses, a guarded regular expression gets a warning if a longer prefix takes its requests without its guards. It names no route of another namespace.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: equal, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: overtaken, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [a.test], rules: [{matches: [{path: {type: RegularExpression, value: ".*/admin"}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: open, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [a.test, c.test], rules: [{matches: [{path: {value: /application}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: kept, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [b.test], rules: [{matches: [{path: {type: RegularExpression, value: ".*/admin"}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: guarded, namespace: shop, annotations: {chancery.dev/route-policies: equal}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [b.test], rules: [{matches: [{path: {value: /application}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: apart, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [c.test], rules: [{matches: [{path: {type: RegularExpression, value: "/[0-9]+"}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: by-blog, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [d.test], rules: [{matches: [{path: {type: RegularExpression, value: ".*/admin"}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: blog, namespace: blog}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [d.test], rules: [{matches: [{path: {value: /articles}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: writes, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [e.test], rules: [{matches: [{method: POST, path: {type: RegularExpression, value: "/api/.*"}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: reads, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: [e.test], rules: [{matches: [{method: GET, path: {value: /api/products}}], backendRefs: [{name: web, port: 80}]}]}}
