# The demo's policies/timeouts.rego denies this route.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: export, namespace: books}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [books.localhost]
  rules:
  - matches: [{path: {value: /export}}]
    backendRefs: [{name: store, port: 80}]
    timeouts: {request: 10m}
