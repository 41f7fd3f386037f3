apiVersion: example.com/v1
kind: Greeting
metadata: {name: hello, namespace: default}
spec: {path: /hello, text: "Good morning."}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: chancery}
spec: {controllerName: chancery.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: chancery}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
