# The platform team's Gateway. The demo binds its ports to 127.0.0.1.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: chancery}
spec: {controllerName: chancery.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: chancery}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - name: https
    port: 8443
    protocol: HTTPS
    hostname: account.localhost
    # The demo generates this self-signed certificate, so that the repository holds no key.
    tls: {certificateRefs: [{name: quickstart-certificate, namespace: default}]}
    allowedRoutes: {namespaces: {from: All}}
---
# Lets the Gateway use a Secret of another namespace.
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: certificate, namespace: default}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: chancery}]
  to: [{group: "", kind: Secret, name: quickstart-certificate}]
