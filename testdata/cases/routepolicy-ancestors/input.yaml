# The status has one condition for each ancestor that this installation serves, and a failure takes precedence.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{name: a, matches: [{path: {value: /a}}], backendRefs: [{name: web, port: 80}]}, {name: b, matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}, {name: c, matches: [{path: {value: /c}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: orphan, namespace: shop}, spec: {parentRefs: [{name: missing}], hostnames: [orphan.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: theirs}, spec: {controller: example.com/controller}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: theirs, namespace: shop}, spec: {ingressClassName: theirs, rules: [{host: theirs.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: canary, namespace: shop, annotations: {nginx.ingress.kubernetes.io/canary: "true"}}, spec: {ingressClassName: theirs, rules: [{host: theirs.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: one-section-missing, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: typo}], timeouts: {request: 1s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: route-without-parent, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: orphan}], timeouts: {request: 1s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: ingress-of-another-class, namespace: shop}, spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: theirs}], timeouts: {request: 1s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: canary-ingress, namespace: shop}, spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: canary}], timeouts: {request: 1s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: custom-kind, namespace: shop}, spec: {targetRefs: [{group: example.com, kind: App, name: web}], ipAllow: [10.0.0.0/8]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: request-1, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}], timeouts: {request: 1s}}}
---
# It loses the timeout, but still removes the header, so it is accepted.
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: request-2, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}], timeouts: {request: 1s}, requestHeaders: {remove: [x-a]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: response-1, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: c}], timeouts: {request: 1s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: response-2, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: c}], timeouts: {request: 1s}, responseHeaders: {remove: [x-a]}}}
