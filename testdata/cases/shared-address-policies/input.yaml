# The policies of each Gateway that serves Ingresses cover both ports, also outside its listeners' hostnames. Those of a Host keep applying.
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
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, creationTimestamp: "2022-01-01T00:00:00Z", annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: https, port: 8443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: second, namespace: default, creationTimestamp: "2023-01-01T00:00:00Z", annotations: {chancery.dev/serves-ingresses: "true"}}, spec: {gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: [{name: https, port: 8443, protocol: HTTPS, hostname: second.example.net, tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: default}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: main}], ipAllow: [10.0.0.0/8]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "shop.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["shop.example.com"], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: fresh, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["fresh.example.com"], rules: [{matches: [{path: {value: /}}], backendRefs: [{name: new, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: outside, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "blog.example.org", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}], tls: [{hosts: [blog.example.org], secretName: own}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: own, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT2, tls.key: $KEY2}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: second, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: "second.example.net", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: old, port: {number: 80}}}}]}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: legacy, namespace: shop}, spec: {hostname: legacy.example.com, requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: legacy, namespace: shop}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: legacy}], ipDeny: [10.0.0.2]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: legacy, namespace: shop}, spec: {parentRefs: [{name: main, namespace: default}], hostnames: ["legacy.example.com"], rules: [{matches: [{path: {value: /}}], backendRefs: [{name: new, port: 80}]}]}}
