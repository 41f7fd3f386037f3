# A Gateway with a port outside the grant is rejected as a whole, so only port 5432 has a listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  ports: [5432, 5433]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: granted, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: a, port: 5432, protocol: TCP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: mixed, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: a, port: 5433, protocol: TCP}
  - {name: b, port: 6379, protocol: TCP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {name: granted, namespace: shop}
spec:
  parentRefs: [{name: granted}]
  rules:
  - {backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {name: mixed, namespace: shop}
spec:
  parentRefs: [{name: mixed}]
  rules:
  - {backendRefs: [{name: web, port: 80}]}
