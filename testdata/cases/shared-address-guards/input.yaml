# No other spelling, overlapping rule or listener takes a guarded path to its Service through the other API.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: default}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: old, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, creationTimestamp: "2022-01-01T00:00:00Z", annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: https, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "a.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["a.example.com"], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: b, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "b.example.com", http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: b, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["b.example.com"], rules: [{matches: [{path: {value: /}}, {path: {type: RegularExpression, value: "/.*[.]json"}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: b-strip, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["b.example.com"], rules: [{matches: [{path: {value: /shop}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: c, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "c.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: c, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default, sectionName: https}], hostnames: ["c.example.com"], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: c-strip, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["c.example.com"], rules: [{matches: [{path: {value: /shop}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: d, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "d.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: d, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default, sectionName: http}], hostnames: ["d.example.com"], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: d-open, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default, sectionName: http}], hostnames: ["d.example.com"], rules: [{matches: [{path: {value: /open}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: e, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "*.e.example.com", http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: e, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["x.e.example.com"], rules: [{matches: [{path: {value: /admin}, headers: [{name: x-beta, value: "1"}]}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: f, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "f.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: f, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default, sectionName: https}], hostnames: ["f.example.com"], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: old, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: f, namespace: shop, creationTimestamp: "2023-01-01T00:00:00Z"}, spec: {parentRef: {name: main, namespace: default}, listeners: [{name: https, port: 8443, protocol: HTTPS, hostname: f.example.com, tls: {certificateRefs: [{name: own}]}}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: own, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT2, tls.key: $KEY2}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: any, namespace: shop}, spec: {ingressClassName: chancery, rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: a}, {group: networking.k8s.io, kind: Ingress, name: b}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: c}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: d}, {group: networking.k8s.io, kind: Ingress, name: e}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: f}], ipAllow: [10.0.0.0/8]}}
