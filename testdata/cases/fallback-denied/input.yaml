# Each route is edited from 5 s to 5 min. By its policy's onDeny, it is removed, keeps 5 s, or gets 5 min.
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
kind: Policy
metadata: {name: remove, namespace: default}
spec:
  match: {labels: {step: remove}}
  onDeny: remove
  rego: |
    package chancery.route.remove

    deny contains "the timeout is above 30 s" if input.route.timeout_ms > 30000
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: keep, namespace: default}
spec:
  match: {labels: {step: keep}}
  onDeny: keepLastGood
  rego: |
    package chancery.route.keep

    deny contains "the timeout is above 30 s" if input.route.timeout_ms > 30000
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: report, namespace: default}
spec:
  match: {labels: {step: report}}
  onDeny: report
  rego: |
    package chancery.route.report

    deny contains "the timeout is above 30 s" if input.route.timeout_ms > 30000
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: remove, namespace: shop, labels: {step: remove}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /remove}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: keep, namespace: shop, labels: {step: keep}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /keep}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: report, namespace: shop, labels: {step: report}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /report}}], timeouts: {request: 5m}, backendRefs: [{name: web, port: 80}]}
