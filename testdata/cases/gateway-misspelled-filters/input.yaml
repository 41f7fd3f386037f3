# A misspelled "filters" closes its rule or backend if it holds a guard. Other unknown fields only get a warning.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: rule, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [rule.test], rules: [{backendRefs: [{name: web, port: 80}], filter: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {}}}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: backend, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [backend.test], rules: [{backendRefs: [{name: web, port: 80, Filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Login, name: a}}]}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: headers, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [headers.test], rules: [{backendRefs: [{name: web, port: 80}], filter: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: ExternalAuth}]}}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: newer, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [newer.test], rules: [{backendRefs: [{name: web, port: 80}], fieldOfNextYear: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {}}}]}]}}
