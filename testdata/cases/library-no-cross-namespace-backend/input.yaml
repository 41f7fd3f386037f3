# A backend in another namespace needs a ReferenceGrant there for the route's kind.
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
metadata: {name: no-cross-namespace-backend, namespace: default}
spec:
  library: no_cross_namespace_backend
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: search, namespace: shared}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: ledger, namespace: bank}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: shop, namespace: shared}
spec:
  from: [{group: getambassador.io, kind: Mapping, namespace: shop}]
  to: [{group: "", kind: Service}]
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: shop, namespace: bank}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}]
  to: [{group: "", kind: Service}]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: own, namespace: shop}
spec:
  hostname: shop.test
  prefix: /own/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: granted, namespace: shop}
spec:
  hostname: shop.test
  prefix: /granted/
  service: search.shared
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: foreign, namespace: shop}
spec:
  hostname: shop.test
  prefix: /foreign/
  service: ledger.bank
