# While an annotation guards a whole host, the routes of its Ingress's namespace respond with 503 there, and only there.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, creationTimestamp: "2022-01-01T00:00:00Z", annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: https, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;"}}, spec: {ingressClassName: nginx, rules: [{host: "shop.example.com", http: {paths: [{path: /web, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: any, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], rules: [{matches: [{path: {value: /any}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: blog, namespace: blog}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /blog}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: wide, namespace: shop, annotations: {nginx.ingress.kubernetes.io/server-snippet: "deny all;"}}, spec: {ingressClassName: nginx, rules: [{host: "*.inner.example.com", http: {paths: [{path: /web, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: inner, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["a.inner.example.com"], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ignored, namespace: shop, annotations: {nginx.ingress.kubernetes.io/server-snippet: "gzip on;", chancery.dev/ignore-annotations: nginx.ingress.kubernetes.io/server-snippet}}, spec: {ingressClassName: nginx, rules: [{host: "open.example.com", http: {paths: [{path: /web, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
