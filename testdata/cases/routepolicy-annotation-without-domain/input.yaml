# The annotation attaches its policies without the domain too. Another product's key, and a label without the domain, attach nothing.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: deny, namespace: shop}, spec: {ipDeny: [192.0.2.9/32]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: bare, namespace: shop, annotations: {route-policies: office}}, spec: {parentRefs: [{name: edge}], hostnames: [bare.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: both, namespace: shop, annotations: {route-policies: office, chancery.dev/route-policies: deny}}, spec: {parentRefs: [{name: edge}], hostnames: [both.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other, namespace: shop, annotations: {example.com/route-policies: office}}, spec: {parentRefs: [{name: edge}], hostnames: [other.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: label, namespace: shop, labels: {route-policies: strict}}, spec: {parentRefs: [{name: edge}], hostnames: [label.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
