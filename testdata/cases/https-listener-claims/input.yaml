# Only trustedProxies lets a request claim HTTPS to get past the redirect for the guard of an HTTPS listener.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: shop}, data: {ca.crt: $CERT}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: proxies, namespace: shop}
spec:
  gatewayClassName: chancery
  tls: {frontend: {default: {validation: {caCertificateRefs: [{group: "", kind: Secret, name: ca}]}}}}
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: proxies}}
  listeners:
  - {name: http, port: 81, protocol: HTTP}
  - {name: https, port: 481, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: proxies, namespace: shop}, data: {client.yaml: "trustedProxies: [10.0.0.0/8]"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: proxies, namespace: shop}, spec: {parentRefs: [{name: proxies}], hostnames: [proxies.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: hops, namespace: shop}
spec:
  gatewayClassName: chancery
  tls: {frontend: {default: {validation: {caCertificateRefs: [{group: "", kind: Secret, name: ca}]}}}}
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: hops}}
  listeners:
  - {name: http, port: 82, protocol: HTTP}
  - {name: https, port: 482, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: hops, namespace: shop}, data: {client.yaml: "trustedHops: 1"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: hops, namespace: shop}, spec: {parentRefs: [{name: hops}], hostnames: [hops.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
