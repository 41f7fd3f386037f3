# Only the allowed paths may turn the AuthService off.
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
metadata: {name: no-bypass-auth, namespace: default}
spec:
  library: no_bypass_auth
---
apiVersion: getambassador.io/v3alpha1
kind: AuthService
metadata: {name: auth, namespace: default}
spec:
  auth_service: auth:3000
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: app, namespace: shop}
spec:
  hostname: shop.test
  prefix: /app/
  service: web
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: healthz, namespace: shop}
spec:
  hostname: shop.test
  prefix: /healthz/
  service: web
  bypass_auth: true
  rewrite: ""
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: admin, namespace: shop}
spec:
  hostname: shop.test
  prefix: /admin/
  service: web
  bypass_auth: true
