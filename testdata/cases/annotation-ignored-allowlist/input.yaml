# An ignored ip_allow closes the routes that have no allowlist, also those with bypass_auth.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
apiVersion: v1
kind: Service
metadata:
  name: proxy
  namespace: edge
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Module, name: ambassador, config: {ip_allow: [{peer: 10.0.0.0/8}]}}
spec: {ports: [{port: 80}]}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: blog}, spec: {hostname: blog.test, prefix: /, service: web, bypass_auth: true}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: own, namespace: blog}, spec: {hostname: blog.test, prefix: /own/, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: own, namespace: blog}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: own}], ipAllow: [0.0.0.0/0]}}
