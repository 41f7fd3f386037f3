# An older Mapping that is not entitled to its host cannot displace the owner's Mapping, also if it writes the host as a header.
# A Tenant does not confine a platform namespace, and gets a warning for listing it.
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
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: blog}
spec:
  owner: anna@example.com
  namespaces: [blog, default]
  hosts: [blog.test]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: oldest, namespace: default}
spec:
  rego: |
    package chancery.merge.oldest

    resolve := {"default": "first-wins"} if input.kind == "Mapping"
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: header, namespace: blog, creationTimestamp: "2000-01-01T00:00:00Z"}
spec:
  prefix: /header/
  service: web
  headers: {":authority": shop.test}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: header, namespace: shop, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  prefix: /header/
  service: web
  headers: {":authority": shop.test}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: blog
  creationTimestamp: "2000-01-01T00:00:00Z"
  annotations:
    getambassador.io/config: |
      {apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: embedded, namespace: shop, hostname: shop.test, prefix: /embedded/, service: web.blog}
spec: {ports: [{port: 80}]}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: own, namespace: shop, creationTimestamp: "2000-01-02T00:00:00Z"}
spec:
  hostname: shop.test
  prefix: /embedded/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: platform, namespace: default}
spec:
  hostname: other.test
  prefix: /platform/
  service: web
