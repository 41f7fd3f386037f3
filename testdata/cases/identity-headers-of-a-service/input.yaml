# /public removes x-user, and x-staff although the Secret of that guard is missing. It keeps Authorization.
# So does the Service's open route on another host. Another Service and another namespace's route remove nothing.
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
{apiVersion: v1, kind: Service, metadata: {name: other, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: account, matches: [{path: {value: /account}}], backendRefs: [{name: web, port: 80}]}
  - {name: staff, matches: [{path: {value: /staff}}], backendRefs: [{name: web, port: 80}]}
  - {name: public, matches: [{path: {value: /public}}], backendRefs: [{name: web, port: 80}]}
  - {name: other, matches: [{path: {value: /other}}], backendRefs: [{name: other, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: blog, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [blog.test]
  rules:
  - {name: public, matches: [{path: {value: /public}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: partner, namespace: partner}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: partner, matches: [{path: {value: /partner}}], backendRefs: [{name: web, namespace: shop, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: partner, namespace: shop}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: partner}]
  to: [{group: "", kind: Service}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: account, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: account}]
  externalAuth: {http: {url: "http://auth.test"}, responseHeaders: [x-user, authorization]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: staff, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: staff}]
  basicAuth: {secretRef: {name: missing}, userHeader: x-staff}
