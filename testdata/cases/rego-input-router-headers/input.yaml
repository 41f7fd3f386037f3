# input.route has the retries and timeouts that the route's x-envoy-* headers raise. A lower value or a removed header changes nothing.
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
metadata: {name: show, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("retries %v", [object.get(input.route, "retries", "absent")])
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: longer, namespace: shop}
spec:
  hostname: shop.test
  prefix: /longer/
  service: web
  retry_policy: {retry_on: 5xx, num_retries: 2, per_try_timeout: 1s}
  add_request_headers: {x-envoy-upstream-rq-per-try-timeout-ms: {value: "2000"}, x-envoy-retry-on: {value: "5xx,,reset"}}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: shorter, namespace: shop}
spec:
  hostname: shop.test
  prefix: /shorter/
  service: web
  retry_policy: {retry_on: 5xx, num_retries: 2, per_try_timeout: 1s}
  add_request_headers: {x-envoy-upstream-rq-per-try-timeout-ms: {value: "500"}}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: no-limit, namespace: shop}
spec:
  hostname: shop.test
  prefix: /no-limit/
  service: web
  retry_policy: {retry_on: 5xx, num_retries: 2}
  add_request_headers: {x-envoy-upstream-rq-per-try-timeout-ms: {value: "500"}}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: no-retries, namespace: shop}
spec:
  hostname: shop.test
  prefix: /no-retries/
  service: web
  add_request_headers: {x-envoy-upstream-rq-per-try-timeout-ms: {value: "500"}}
  remove_request_headers: [x-envoy-retry-on]
