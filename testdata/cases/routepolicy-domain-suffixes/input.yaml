# In an allow rule, a suffix that is a domain name matches the whole value, or after "@", ".", ":" or "/". Other suffixes match any ending.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: allows, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [allows.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: denies, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [denies.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: allows, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: allows}], jwt: {providers: [{issuer: i, audiences: [a], remoteJwks: {url: "https://keys.test/"}}]}, authorization: {allow: [{claims: [{name: id, suffixes: [example.com, admins]}]}]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: denies, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: denies}], jwt: {providers: [{issuer: i, audiences: [a], remoteJwks: {url: "https://keys.test/"}}]}, authorization: {deny: [{claims: [{name: id, suffixes: [example.com]}]}]}}}
