# account.localhost is served over HTTPS, and redirects clear-text requests.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: account, namespace: default}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: https}]
  hostnames: [account.localhost]
  rules:
  - filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: x-served-by, value: chancery}]}}]
    backendRefs: [{name: account, port: 80}]
    timeouts: {request: 2s}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: account-to-https, namespace: default}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [account.localhost]
  rules:
  - filters: [{type: RequestRedirect, requestRedirect: {scheme: https, port: 8443, statusCode: 301}}]
