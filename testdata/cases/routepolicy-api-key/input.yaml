# Rule a takes its keys from the default header, and rule b from the query. A missing Secret closes rule c.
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
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: a, matches: [{path: {value: /a}}], backendRefs: [{name: web, port: 80}]}
  - {name: b, matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
  - {name: c, matches: [{path: {value: /c}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}]
  apiKey: {secretRef: {name: billing}, clientHeader: x-client}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  apiKey: {secretRef: {name: partners}, from: [{query: key}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: c, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: c}]
  apiKey: {secretRef: {name: missing}}
---
{apiVersion: v1, kind: Secret, metadata: {name: billing, namespace: shop}, stringData: {api-keys: "billing:example-a"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: partners, namespace: shop}, stringData: {api-keys: "partner:example-b"}}
