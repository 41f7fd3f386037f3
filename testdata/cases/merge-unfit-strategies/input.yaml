# A merge of Mappings fails if a strategy does not fit the values, or if the winner cannot meet it. The oldest claim then wins.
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
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: routes, namespace: default}
spec:
  rego: |
    package chancery.merge.routes

    resolve := {"fields": {"spec.timeout_ms": "append-by-key"}} if contains(input.claim, "/number")

    resolve := {"fields": {"spec.remove_request_headers": "append-by-key"}} if contains(input.claim, "/strings")

    resolve := {"winner": "Mapping/blog/unequal", "fields": {"spec.timeout_ms": "require-equal"}} if contains(input.claim, "/unequal")
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: number, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /number/
  service: web
  timeout_ms: 9000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: number, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /number/
  service: web
  timeout_ms: 5000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: strings, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /strings/
  service: web
  remove_request_headers: [x-a]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: strings, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /strings/
  service: web
  remove_request_headers: [x-b]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: unequal, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /unequal/
  service: web
  timeout_ms: 9000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: unequal, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /unequal/
  service: web
  timeout_ms: 5000
