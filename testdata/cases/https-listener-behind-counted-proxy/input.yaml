# With trustedHops, the redirect to a guarded HTTPS listener ignores a claim of HTTPS, so each redirected route gets a warning about the loop.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: shop}, data: {client.yaml: "ports: {80: {trustedHops: 1}}"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: https}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [app.test, www.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: named, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: http}, {name: edge, sectionName: https}], hostnames: [named.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: secure, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: https}], hostnames: [secure.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
