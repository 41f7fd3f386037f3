# A backend is a Service of the cluster, or an allowed address.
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
metadata: {name: no-external-backend, namespace: default}
spec:
  library: no_external_backend
  parameters: {allowed: ["*.example.net"]}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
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
metadata: {name: allowed, namespace: shop}
spec:
  hostname: shop.test
  prefix: /allowed/
  service: api.example.net
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: name, namespace: shop}
spec:
  hostname: shop.test
  prefix: /name/
  service: api.example.org
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: address, namespace: shop}
spec:
  hostname: shop.test
  prefix: /address/
  service: 203.0.113.7
