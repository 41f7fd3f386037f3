# appProtocol https selects TLS without verification, except in an adopted class. A RoutePolicy's backend.tls replaces that.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: old, namespace: shop}, spec: {gatewayClassName: istio, listeners: [{name: http, port: 81, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 443, appProtocol: https}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: own, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [own.test], rules: [{backendRefs: [{name: web, port: 443}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: adopted, namespace: shop}, spec: {parentRefs: [{name: old}], hostnames: [adopted.test], rules: [{backendRefs: [{name: web, port: 443}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: named, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [named.test], rules: [{backendRefs: [{name: web, port: 443}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: verified, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [verified.test], rules: [{backendRefs: [{name: web, port: 443}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: named, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: named}], backend: {tls: {serverName: named.test, insecureSkipVerify: true}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: verified, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: verified}], backend: {tls: {serverName: verified.test}}}}
