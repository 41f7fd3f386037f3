# A route's own policy or filter removes both CORS headers of the backend. An inherited policy removes only the credentials header,
# and only if it allows every origin.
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
kind: Gateway
metadata: {name: listed, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}, {name: listed, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: own, matches: [{path: {value: /own}}], backendRefs: [{name: web, port: 80}]}
  - {name: filter, matches: [{path: {value: /filter}}], backendRefs: [{name: web, port: 80}], filters: [{type: CORS, cors: {allowOrigins: ["https://a.test"]}}]}
  - {name: inherited, matches: [{path: {value: /inherited}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: own, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: own}]
  cors: {allowOrigins: ["https://a.test"]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: all, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  cors: {allowOrigins: ["*"]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: listed, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: listed}]
  cors: {allowOrigins: ["https://b.test"]}
