# A Gateway is served on the addresses that it names, each with all of its listeners; one that names what is no IP address is not served.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: gc}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: two, namespace: a, creationTimestamp: "2024-01-01T00:00:00Z"}, spec: {gatewayClassName: gc, addresses: [{value: 127.0.0.5}, {type: IPAddress, value: "::1"}], listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: beside, namespace: a, creationTimestamp: "2024-02-02T00:00:00Z"}, spec: {gatewayClassName: gc, addresses: [{value: 127.0.0.5}], listeners: [{name: http, port: 80, protocol: HTTP, hostname: beside.example.com}, {name: taken, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: named, namespace: a}, spec: {gatewayClassName: gc, addresses: [{type: Hostname, value: x.example.com}], listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: wrong, namespace: a}, spec: {gatewayClassName: gc, addresses: [{value: 300.0.0.1}], listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: all, namespace: a}, spec: {parentRefs: [{name: two}, {name: beside}, {name: named}], rules: [{backendRefs: [{name: s, port: 80}]}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: s, namespace: a}, spec: {ports: [{port: 80}]}}
