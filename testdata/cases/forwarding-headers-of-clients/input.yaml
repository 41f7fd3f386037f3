# Without a declared proxy, a route does not see a client's X-Real-IP. removeRequestHeaders applies before routing too.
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
metadata: {name: counted, namespace: default}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: counted}}
  listeners:
  - {name: http, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: counted, namespace: default}, data: {client.yaml: "{trustedHops: 1, removeRequestHeaders: [X-Role]}"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: kept, namespace: default}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: kept}}
  listeners:
  - {name: http, port: 82, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: kept, namespace: default}, data: {client.yaml: "keepForwardingHeaders: true"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: listed, namespace: default}
spec:
  gatewayClassName: chancery
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: listed}}
  listeners:
  - {name: http, port: 83, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: listed, namespace: default}, data: {client.yaml: "trustedProxies: [10.0.0.0/24]"}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}, {name: counted, namespace: default}, {name: kept, namespace: default}, {name: listed, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {name: ip, matches: [{path: {value: /ip}, headers: [{name: x-real-ip, value: 192.0.2.7}]}], backendRefs: [{name: web, port: 80}]}
  - {name: role, matches: [{path: {value: /role}, headers: [{name: x-role, value: admin}]}], backendRefs: [{name: web, port: 80}]}
