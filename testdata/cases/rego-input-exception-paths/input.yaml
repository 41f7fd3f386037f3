# An exception with paths covers a route that leaves its path unchanged. It covers no rewrite to another path, and no TCP route.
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
metadata: {name: closed, namespace: default}
spec:
  rego: |
    package chancery.route.closed

    deny contains "the route needs a login" if not input.route.auth.required
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: http, namespace: default}
spec:
  policy: closed
  target: {kind: Mapping, namespace: shop, name: "*", paths: [/public]}
  owner: anna@example.com
  reason: The path is public.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: chancery.dev/v1alpha1
kind: PolicyException
metadata: {name: tcp, namespace: default}
spec:
  policy: closed
  target: {kind: TCPMapping, namespace: shop, name: db, paths: [/public]}
  owner: anna@example.com
  reason: The path is public.
  expires: "2999-01-01T00:00:00Z"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: same, namespace: shop}
spec:
  hostname: shop.test
  prefix: /public/same/
  service: web
  rewrite: /public/same/
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: moved, namespace: shop}
spec:
  hostname: shop.test
  prefix: /public/moved/
  service: web
  rewrite: /admin/
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: outside, namespace: shop}
spec:
  hostname: shop.test
  prefix: /outside/
  service: web
  rewrite: ""
---
apiVersion: getambassador.io/v3alpha1
kind: TCPMapping
metadata: {name: db, namespace: shop}
spec:
  port: 5432
  service: db:5432
