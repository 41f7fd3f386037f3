apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: default}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [shop.localhost]
  rules:
  # One request in five goes to the canary. Change the weights while the demo runs.
  - backendRefs:
    - {name: shop, port: 80, weight: 80}
    - {name: shop-canary, port: 80, weight: 20}
  # The catalog receives /catalog/7 as /7.
  - matches: [{path: {value: /catalog}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: catalog, port: 80}]
  - matches: [{path: {value: /old}}]
    filters: [{type: RequestRedirect, requestRedirect: {path: {type: ReplaceFullPath, replaceFullPath: /new/}}}]
