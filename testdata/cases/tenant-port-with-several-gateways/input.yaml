# Of the Gateways that match equally well, the oldest one with guards supplies those of a tenant's listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: default, creationTimestamp: "2020-01-01T00:00:00Z"}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, hostname: a.test}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: office, namespace: default, creationTimestamp: "2021-01-01T00:00:00Z"}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, hostname: b.test}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: office}], ipAllow: [192.0.2.0/24]}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: own, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, hostname: shop.test}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec: {parentRefs: [{name: own}], hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
