# An invalid setting for proxies closes the routes with address guards on that Gateway, and TCP routes only if it is proxyProtocol.
# A Gateway without such a setting gets a warning if the Ingresses have one.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'trustedProxies: [10.1.0.0/24]'}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: invalid, namespace: default}, data: {client.yaml: 'trustedProxies: [proxy]'}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: invalid, namespace: default}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: invalid}}, listeners: [{name: http, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: tcp, port: 9000, protocol: TCP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: direct, namespace: default}, data: {client.yaml: 'trustedProxies: []'}}
---
# It shares the port and filter chain of edge, and needs no warning.
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: direct, namespace: default}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: direct}}, listeners: [{name: http, port: 80, hostname: direct.test, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: closed, namespace: shop}, spec: {parentRefs: [{name: invalid, namespace: default}], hostnames: [closed.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: warned, namespace: shop}, spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [warned.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: direct, namespace: shop}, spec: {parentRefs: [{name: direct, namespace: default}], hostnames: [direct.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: db, namespace: shop}, spec: {parentRefs: [{name: invalid, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: closed}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: warned}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: direct}, {group: gateway.networking.k8s.io, kind: TCPRoute, name: db}], ipAllow: [10.0.0.0/8]}}
