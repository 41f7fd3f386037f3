# input.route.rate_limit is enabled by labels in the domain of the RateLimitService. Labels in another domain are unused.
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: http, namespace: default}
spec:
  port: 8080
  protocol: HTTP
  securityModel: XFP
  hostBinding: {namespace: {from: ALL}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: default}
spec:
  hostname: "*"
  requestPolicy: {insecure: {action: Route}}
---
apiVersion: getambassador.io/v3alpha1
kind: RateLimitService
metadata: {name: limits, namespace: default}
spec:
  service: limits:8081
  protocol_version: v3
  domain: shop
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: show, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("rate limit %v", [object.remove(input.route.rate_limit, ["local"])])
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: limited, namespace: shop}
spec:
  hostname: shop.test
  prefix: /limited/
  service: web
  labels: {shop: [{by-client: [{remote_address: {key: remote_address}}]}], empty: []}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: misspelled, namespace: shop}
spec:
  hostname: shop.test
  prefix: /misspelled/
  service: web
  labels: {shpo: [{by-client: [{remote_address: {key: remote_address}}]}]}
