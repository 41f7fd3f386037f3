# A destination outside the tenant's namespaces needs an entry in backends. Without one, the route responds with 503.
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
{apiVersion: v1, kind: Service, metadata: {name: search, namespace: shared}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: ledger, namespace: bank}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: shop@example.com
  namespaces: [shop]
  hosts: [shop.test]
  backends: [shared/*, "*.example.net", 10.20.0.0/24]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: shared, namespace: shop}
spec:
  hostname: shop.test
  prefix: /shared/
  service: search.shared
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: bank, namespace: shop}
spec:
  hostname: shop.test
  prefix: /bank/
  service: ledger.bank
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: net, namespace: shop}
spec:
  hostname: shop.test
  prefix: /net/
  service: api.example.net
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: org, namespace: shop}
spec:
  hostname: shop.test
  prefix: /org/
  service: api.example.org
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: inside, namespace: shop}
spec:
  hostname: shop.test
  prefix: /inside/
  service: 10.20.0.7
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: outside, namespace: shop}
spec:
  hostname: shop.test
  prefix: /outside/
  service: 10.20.1.7
