# With --external-name-backends, an ExternalName Service needs no ports, but its target must be a valid address.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {type: ExternalName, externalName: "api.example.com"}}
---
{apiVersion: v1, kind: Service, metadata: {name: url, namespace: shop}, spec: {type: ExternalName, externalName: "https://api.example.com"}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: api, namespace: shop, labels: {kubernetes.io/service-name: api}}, addressType: FQDN, ports: [{port: 443}], endpoints: [{addresses: [old.example.com]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /api}}], backendRefs: [{name: api, port: 443}]}
  - {matches: [{path: {value: /url}}], backendRefs: [{name: url, port: 443}]}
  - {matches: [{path: {value: /port}}], backendRefs: [{name: api, port: 65536}]}
