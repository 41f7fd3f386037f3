# The objects of tenant music.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: store, namespace: music}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [music.localhost]
  rules:
  - matches: [{path: {value: /store}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: store, port: 80}]
    timeouts: {request: 10s}
---
apiVersion: v1
kind: Service
metadata: {name: store, namespace: music}
spec:
  ports: [{name: http, port: 80}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: store-1
  namespace: music
  labels: {kubernetes.io/service-name: store}
addressType: IPv4
ports: [{name: http, port: PORT(music)}]
endpoints: [{addresses: [127.0.0.1]}]
