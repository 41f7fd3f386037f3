# A translator's buffer is lowered too. The platform's bodyLimit does not exempt it, because that policy does not set buffer.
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
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test], maxBufferedBytes: 1048576}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: alone, namespace: shop, annotations: {uploads.example.com/buffer: "on"}, labels: {route: alone}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: alone, matches: [{path: {value: /alone}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: selected, namespace: shop, annotations: {uploads.example.com/buffer: "on"}, labels: {route: selected}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: selected, matches: [{path: {value: /selected}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: wide, namespace: default}
spec:
  targetSelectors: [{namespaceSelector: {}, kinds: [HTTPRoute], matchLabels: {route: selected}}]
  bodyLimit: {maxBytes: 4194304}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: uploads, namespace: default}
spec:
  attach: {annotations: [uploads.example.com/]}
  grant:
    namespaces: ["*"]
    writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]
  source:
    rego: |
      package chancery.translate.uploads

      limit := {"bodyLimit": {"maxBytes": 8388608, "buffer": true}, "at": "metadata.annotations.uploads.example.com/size"}

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": limit} if input.object.routes[i]
