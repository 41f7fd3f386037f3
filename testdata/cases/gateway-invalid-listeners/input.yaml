# An invalid listener or address is reported, and affects only its own listener or Gateway.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  allowedListeners: {}
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: no-tls, port: 443, protocol: HTTPS, hostname: a.example.com}
  - {name: passthrough, port: 443, protocol: HTTPS, hostname: b.example.com, tls: {mode: Passthrough}}
  - {name: no-certificate, port: 444, protocol: HTTPS, tls: {}}
  - {name: tls-without-mode, port: 445, protocol: TLS}
  - {name: unused-certificate, port: 446, protocol: TLS, tls: {mode: Passthrough, certificateRefs: [{name: cert}]}}
  - {name: port-zero, port: 0, protocol: HTTP}
  - {name: high-port, port: 65536, protocol: HTTP}
  - {name: reserved, port: 8001, protocol: HTTP}
  - {name: inner-star, port: 81, protocol: HTTP, hostname: "a.*.test"}
  - {name: tcp-hostname, port: 82, protocol: TCP, hostname: a.test}
  - {name: other-group, port: 83, protocol: HTTP, allowedRoutes: {kinds: [{group: example.com, kind: HTTPRoute}]}}
  - {name: unused-selector, port: 84, protocol: HTTP, allowedRoutes: {namespaces: {selector: {}}}}
  - {name: missing-selector, port: 85, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: zone, namespace: shop}, spec: {gatewayClassName: chancery, addresses: [{value: "fe80::1%eth0"}], listeners: [{name: http, port: 90, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: multicast, namespace: shop}, spec: {gatewayClassName: chancery, addresses: [{value: 224.0.0.1}], listeners: [{name: http, port: 91, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: network, namespace: shop}, spec: {gatewayClassName: chancery, infrastructure: {network: private}, listeners: [{name: http, port: 92, protocol: HTTP}]}}
---
# allowedListeners without namespaces allows no ListenerSet.
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: not-allowed, namespace: shop}, spec: {parentRef: {name: edge}, listeners: [{name: http, port: 93, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: orphan, namespace: shop}, spec: {parentRef: {name: absent}, listeners: [{name: http, port: 94, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: orphan, namespace: shop}, spec: {parentRefs: [{kind: ListenerSet, name: orphan}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: edge, port: 80}, {name: edge, port: 83}, {name: edge, port: 99}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
