# A Gateway can name policies. While one is missing, its HTTP routes respond with 503, and its TCP routes close their connections.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}, {name: tcp, port: 90, protocol: TCP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: waiting, namespace: shop, annotations: {chancery.dev/route-policies: absent}}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 81, protocol: HTTP}, {name: tcp, port: 91, protocol: TCP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: bare, namespace: shop, annotations: {route-policies: office}}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 82, protocol: HTTP}]}}
---
# Another controller's Gateway is not checked.
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: foreign, namespace: shop, annotations: {chancery.dev/route-policies: absent}}, spec: {gatewayClassName: other, listeners: [{name: http, port: 83, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [a.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: b, namespace: shop}, spec: {parentRefs: [{name: waiting}], hostnames: [b.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: c, namespace: shop}, spec: {parentRefs: [{name: bare}], hostnames: [c.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: edge, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: waiting, namespace: shop}, spec: {parentRefs: [{name: waiting}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
