# /admin is closed because the client's address is unknown. /public must still remove the x-user that their Service trusts.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: invalid, namespace: default}, data: {client.yaml: 'trustedProxies: [proxy]'}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: invalid}}
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "anna:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: admin, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}]
  ipAllow: [10.0.0.0/8]
  basicAuth: {secretRef: {name: users}, userHeader: x-user}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: public, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /public}}], backendRefs: [{name: web, port: 80}]}
