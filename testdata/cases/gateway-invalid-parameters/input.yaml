# A Gateway is not served unless its parametersRef names a ConfigMap with the key client.yaml.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: clients, namespace: shop}
data:
  client.yaml: |
    mergeSlashes: true
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: misspelled, namespace: shop}, data: {client.yml: "mergeSlashes: true"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: kind, namespace: shop}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: Secret, name: clients}}, listeners: [{name: http, port: 81, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: group, namespace: shop}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: example.com, kind: ConfigMap, name: clients}}, listeners: [{name: http, port: 82, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: missing, namespace: shop}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: absent}}, listeners: [{name: http, port: 83, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: key, namespace: shop}, spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: misspelled}}, listeners: [{name: http, port: 84, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: parameters}, spec: {controllerName: chancery.dev/gateway-controller, parametersRef: {group: "", kind: ConfigMap, name: clients}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: class, namespace: shop}, spec: {gatewayClassName: parameters, listeners: [{name: http, port: 85, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge}, {name: key}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
