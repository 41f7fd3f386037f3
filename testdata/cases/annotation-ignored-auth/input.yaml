# An AuthService in an annotation outside the platform namespaces is ignored. Routes that would lose it respond with 503, except
# those of tenants, which get a warning.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test]}}
---
apiVersion: v1
kind: Service
metadata:
  name: server
  namespace: auth
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: AuthService, name: login, auth_service: server}
spec: {ports: [{port: 80}]}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: shop}, spec: {hostname: shop.test, prefix: /, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: blog}, spec: {hostname: blog.test, prefix: /, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: default}, spec: {hostname: platform.test, prefix: /, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: public, namespace: blog}, spec: {hostname: blog.test, prefix: /public/, service: web, bypass_auth: true}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: own, namespace: blog}, spec: {hostname: blog.test, prefix: /own/, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: own, namespace: blog}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: own}], externalAuth: {http: {url: "http://login.example.com."}}}}
