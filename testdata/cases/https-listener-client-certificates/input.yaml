# Clear text gets 308 if HTTPS requires a client certificate. Challenges and routes that name the HTTP listener keep it, and a redirect keeps its status.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: shop}, data: {ca.crt: $CERT}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  tls: {frontend: {default: {validation: {caCertificateRefs: [{group: "", kind: Secret, name: ca}]}}}}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: app, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [app.test], rules: [{backendRefs: [{name: web, port: 80}]}, {matches: [{path: {type: Exact, value: /.well-known/acme-challenge/token}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: named, namespace: shop}, spec: {parentRefs: [{name: edge, sectionName: http}, {name: edge, sectionName: https}], hostnames: [named.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: upgrade, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [upgrade.test], rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https, hostname: app.test, statusCode: 301}}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, namespace: shop, annotations: {chancery.dev/route-policies: office}}, spec: {parentRefs: [{name: edge}], hostnames: [app.test], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
