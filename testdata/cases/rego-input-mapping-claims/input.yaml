# Mappings of different namespaces compete only if they have the same match. The policy rejects the newer of two claims.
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
metadata: {name: oldest, namespace: default}
spec:
  rego: |
    package chancery.merge.oldest

    resolve := {"reject": [{"id": c.id, "msg": "the match is taken"} | some c in input.claims; c.age > 0]} if input.kind == "Mapping"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: host, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /host/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: host, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  host: SHOP.test
  prefix: /host/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: authority, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /authority/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: authority, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  headers: {":authority": shop.test}
  prefix: /authority/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: zero, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /zero/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: zero, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  precedence: 0
  prefix: /zero/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: exact, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /exact/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: exact, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix_exact: true
  prefix: /exact/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: method, namespace: shop, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /method/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: method, namespace: blog, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  method: POST
  prefix: /method/
  service: web
