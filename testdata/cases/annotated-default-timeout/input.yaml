# The annotation gives a timeout to forwarding rules without one. It must be positive, and does not apply to a Mapping.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop, annotations: {chancery.dev/default-timeout-ms: "7000"}}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [web.test], rules: [{name: default, matches: [{path: {value: /default}}], backendRefs: [{name: web, port: 80}]}, {matches: [{path: {value: /own}}], timeouts: {request: 1s}, backendRefs: [{name: web, port: 80}]}, {matches: [{path: {value: /moved}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: zero, namespace: shop, annotations: {chancery.dev/default-timeout-ms: "0"}}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [zero.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: mapping, namespace: shop, annotations: {chancery.dev/default-timeout-ms: "7000"}}, spec: {hostname: mapping.test, prefix: /, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: not-a-route, namespace: shop, annotations: {chancery.dev/default-timeout-ms: "soon"}}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: zero}], ipDeny: [192.0.2.1]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: of-another-class, namespace: shop, annotations: {chancery.dev/default-timeout-ms: "7000"}}, spec: {ingressClassName: theirs, rules: [{host: theirs.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
