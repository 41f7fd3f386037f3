# An annotation cannot add a server to the platform's AuthService by naming the platform's namespace. The routes keep their guard, so
# they keep serving.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: login, namespace: default}, spec: {auth_service: login}}
---
apiVersion: v1
kind: Service
metadata:
  name: tool
  namespace: sandbox
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: AuthService, name: tool, namespace: default, auth_service: tool.sandbox}
spec: {ports: [{port: 80}]}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: blog}, spec: {hostname: blog.test, prefix: /, service: web}}
