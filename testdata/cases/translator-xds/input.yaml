# A Rego translator sets a field on the cluster of one Service.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: next, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: a, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /a}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: b, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /b}}], backendRefs: [{name: next, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: buffers, namespace: default}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/perConnectionBufferLimitBytes]}]
  source:
    rego: |
      package chancery.translate.buffers

      mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": 65536} if {
        {"kind": "Service", "namespace": "shop", "name": "web"} in input.origins
      }
