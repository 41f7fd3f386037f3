# A BackendTLSPolicy whose sectionName is a port's number closes that port, unless another policy covers it.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{name: http, port: 80}, {name: https, port: 443}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: web-port, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: web, sectionName: "443"}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: closed, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [closed.test], rules: [{backendRefs: [{name: web, port: 443}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [other.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ingress, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: ingress.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {name: https}}}}]}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: covered, namespace: shop}, spec: {ports: [{name: http, port: 80}, {name: https, port: 443}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: covered-port, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: covered, sectionName: "443"}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: covered, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: covered}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: covered, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [covered.test], rules: [{backendRefs: [{name: covered, port: 443}]}]}}
---
# The digits are the name of another port.
{apiVersion: v1, kind: Service, metadata: {name: digits, namespace: shop}, spec: {ports: [{name: "443", port: 80}, {name: b, port: 443}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: digits-port, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: digits, sectionName: "443"}], validation: {hostname: web.test, wellKnownCACertificates: System}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: digits, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [digits.test], rules: [{backendRefs: [{name: digits, port: 443}]}]}}
