# The same rule records a note, warns or denies.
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
metadata: {name: audit, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {step: audit}}
  enforcement: audit
  rego: |
    package chancery.admission.audit_owner

    deny contains "the label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: warn, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {step: warn}}
  enforcement: warn
  rego: |
    package chancery.admission.warn_owner

    deny contains "the label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: deny, namespace: default}
spec:
  match: {kinds: [HTTPRoute], labels: {step: deny}}
  enforcement: deny
  rego: |
    package chancery.admission.deny_owner

    deny contains "the label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: audit, namespace: shop, labels: {step: audit}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /audit}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: warn, namespace: shop, labels: {step: warn}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /warn}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: deny, namespace: shop, labels: {step: deny}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /deny}}], backendRefs: [{name: web, port: 80}]}
