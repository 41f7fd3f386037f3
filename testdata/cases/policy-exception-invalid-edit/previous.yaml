# The objects before the edit.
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
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: bank}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: owner, namespace: default}
spec:
  match: {kinds: [HTTPRoute]}
  rego: |
    package chancery.admission.owner

    deny contains "the label owner is missing" if not input.object.metadata.labels.owner
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: same, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: shop, name: same}
  owner: anna@example.com
  reason: The team is being formed.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: other-policy, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: shop, name: other-policy}
  owner: anna@example.com
  reason: The team is being formed.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: other-name, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: shop, name: other-name}
  owner: anna@example.com
  reason: The team is being formed.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: widened, namespace: default}
spec:
  policy: owner
  target: {kind: HTTPRoute, namespace: bank, name: widened}
  owner: anna@example.com
  reason: The team is being formed.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: same, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /same}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: other-policy, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /other-policy}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: other-name, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /other-name}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: widened, namespace: bank}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /widened}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: new, namespace: bank}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /new}}], backendRefs: [{name: web, port: 80}]}]
