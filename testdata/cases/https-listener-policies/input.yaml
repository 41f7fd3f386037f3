# Clear text gets 308 if each HTTPS listener of the host has an allowlist or authentication that the HTTP listener lacks, also while that listener is broken.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: both-http, port: 80, protocol: HTTP, hostname: both.test}
  - {name: office, port: 443, protocol: HTTPS, hostname: office.test, tls: {certificateRefs: [{name: site}]}}
  - {name: skips, port: 443, protocol: HTTPS, hostname: skips.test, tls: {certificateRefs: [{name: site}]}}
  - {name: denies, port: 443, protocol: HTTPS, hostname: denies.test, tls: {certificateRefs: [{name: site}]}}
  - {name: twice, port: 443, protocol: HTTPS, hostname: twice.test, tls: {certificateRefs: [{name: site}]}}
  - {name: both, port: 443, protocol: HTTPS, hostname: both.test, tls: {certificateRefs: [{name: site}]}}
  - {name: invalid, port: 443, protocol: HTTPS, hostname: invalid.test, tls: {certificateRefs: [{name: site}]}}
  - {name: no-cert, port: 443, protocol: HTTPS, hostname: no-cert.test, tls: {certificateRefs: [{name: absent}]}}
  - {name: public, port: 8443, protocol: HTTPS, hostname: twice.test, tls: {certificateRefs: [{name: site}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: office, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [office.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: skips, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [skips.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: denies, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [denies.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: twice, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [twice.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: both, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [both.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: invalid, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [invalid.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: no-cert, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [no-cert.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: office}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: optional, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: skips}], ipAllow: [192.0.2.0/24], optionalGuards: [ipAllow]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: skips, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: skips}], skipGuards: [ipAllow]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: denies, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: denies}], ipDeny: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: twice, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: twice}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: both, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: both}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: both-http, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: both-http}], ipAllow: [10.0.0.0/8]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: invalid, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: invalid}], basicAuth: {secretRef: {name: absent}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: no-cert, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge, sectionName: no-cert}], ipAllow: [192.0.2.0/24]}}
