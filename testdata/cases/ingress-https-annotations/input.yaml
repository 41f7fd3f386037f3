# Another controller's annotation that requires HTTPS redirects an Ingress with tls. Without tls, and on an HTTPRoute, it gets a warning.
# In an adopted class, only the annotations of its own controller count.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: cilium, namespace: shop, annotations: {ingress.cilium.io/force-https: enabled}}, spec: {ingressClassName: chancery, tls: [{hosts: [cilium.test], secretName: tls}], rules: [{host: cilium.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: kong, namespace: shop, annotations: {konghq.com/protocols: https}}, spec: {ingressClassName: chancery, tls: [{hosts: [kong.test], secretName: tls}], rules: [{host: kong.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: both, namespace: shop, annotations: {konghq.com/protocols: "http,https"}}, spec: {ingressClassName: chancery, tls: [{hosts: [both.test], secretName: tls}], rules: [{host: both.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: disabled, namespace: shop, annotations: {ingress.cilium.io/force-https: disabled}}, spec: {ingressClassName: chancery, tls: [{hosts: [disabled.test], secretName: tls}], rules: [{host: disabled.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: traefik, namespace: shop, annotations: {traefik.ingress.kubernetes.io/router.entrypoints: websecure}}, spec: {ingressClassName: chancery, tls: [{hosts: [traefik.test], secretName: tls}], rules: [{host: traefik.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: adopted, namespace: shop, annotations: {traefik.ingress.kubernetes.io/router.entrypoints: websecure}}, spec: {ingressClassName: traefik, tls: [{hosts: [adopted.test], secretName: tls}], rules: [{host: adopted.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: unread, namespace: shop, annotations: {ingress.cilium.io/force-https: enabled}}, spec: {ingressClassName: traefik, tls: [{hosts: [unread.test], secretName: tls}], rules: [{host: unread.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: balanced, namespace: shop, annotations: {alb.ingress.kubernetes.io/ssl-redirect: "443"}}, spec: {ingressClassName: chancery, rules: [{host: balanced.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: route, namespace: shop, annotations: {konghq.com/protocols: https}}, spec: {parentRefs: [{name: edge}], hostnames: [route.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
