# input.route.regexes has each regular expression of a Mapping, with the field that sets it.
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

    warn contains sprintf("%s in %s", [r.pattern, r.field]) if some r in input.route.regexes
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: match, namespace: shop}
spec:
  hostname: shop.test
  prefix: /match/
  service: web
  method: GET|HEAD
  method_regex: true
  regex_headers: {x-version: "v[12]"}
  regex_query_parameters: {page: "[0-9]+"}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: host, namespace: shop}
spec:
  host: "shop[0-9][.]test"
  host_regex: true
  prefix: /host/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: authority, namespace: shop}
spec:
  hostname: "*"
  regex_headers: {":authority": "blog[0-9][.]test"}
  prefix: /authority/
  service: web
