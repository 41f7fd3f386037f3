# The objects of tenant books.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: store, namespace: books}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [books.localhost]
  rules:
  - matches: [{path: {value: /store}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: store, port: 80}]
    timeouts: {request: 5s}
---
apiVersion: v1
kind: Service
metadata: {name: store, namespace: books}
spec:
  ports: [{name: http, port: 80}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: store-1
  namespace: books
  labels: {kubernetes.io/service-name: store}
addressType: IPv4
ports: [{name: http, port: PORT(books)}]
endpoints: [{addresses: [127.0.0.1]}]
---
# Chancery does not know this kind. The Wasm module translates it to a route.
apiVersion: demo.chancery.dev/v1
kind: Greeting
metadata: {name: welcome, namespace: books}
spec: {hostname: books.localhost, path: /greeting, text: Welcome}
