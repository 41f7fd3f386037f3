# On the listeners of Ingresses, the narrower host wins, then an exact path, then the longer path, then the Ingress. Between namespaces, the older object keeps a path. Default backends come last.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: old, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: new, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: rest, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, creationTimestamp: "2022-01-01T00:00:00Z", annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: https, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: front, namespace: shop, creationTimestamp: "2021-01-01T00:00:00Z"}, spec: {ingressClassName: chancery, rules: [{host: "shop.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}, {path: /api/legacy, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}, {path: /same, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: docs, namespace: shop, creationTimestamp: "2021-01-01T00:00:00Z"}, spec: {ingressClassName: chancery, rules: [{host: "docs.example.com", http: {paths: [{path: /docs, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}], defaultBackend: {service: {name: rest, port: {number: 80}}}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: any, namespace: shop, creationTimestamp: "2021-01-01T00:00:00Z"}, spec: {ingressClassName: chancery, rules: [{http: {paths: [{path: /files, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: shop, creationTimestamp: "2020-01-01T00:00:00Z"}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /api}}, {path: {value: /same}}, {path: {type: Exact, value: /api/legacy}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: canary, namespace: shop, creationTimestamp: "2023-01-01T00:00:00Z"}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /same}, headers: [{name: x-canary, value: "1"}]}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: docs, namespace: shop, creationTimestamp: "2023-01-01T00:00:00Z"}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["docs.example.com"], rules: [{matches: [{path: {type: RegularExpression, value: "/(.*)"}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: any, namespace: shop, creationTimestamp: "2023-01-01T00:00:00Z"}, spec: {parentRefs: [{name: main, namespace: default}], rules: [{matches: [{path: {value: /a-long-path}}, {path: {value: /files/private}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: newer, namespace: blog, creationTimestamp: "2024-01-01T00:00:00Z"}, spec: {ingressClassName: chancery, rules: [{host: "shop.example.com", http: {paths: [{path: /api, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: newer, namespace: blog, creationTimestamp: "2024-01-01T00:00:00Z"}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /api/legacy}}], backendRefs: [{name: web, port: 80}]}]}}
