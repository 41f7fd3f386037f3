# Tenant music claims a path on the host of tenant books.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: checkout, namespace: music}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [books.localhost]
  rules:
  - matches: [{path: {value: /store/checkout}}]
    backendRefs: [{name: store, port: 80}]
    timeouts: {request: 5s}
