# An invalid setting for proxies in chancery-defaults closes the Ingresses with address guards.
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'trustedProxies: [proxy]'}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: guarded, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: guarded.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: open, namespace: shop}, spec: {ingressClassName: chancery, rules: [{host: open.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: guarded}], ipAllow: [10.0.0.0/8]}}
