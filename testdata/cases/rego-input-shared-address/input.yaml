# A Gateway that shares the default listeners does not change an Ingress's parents, takes_from or cleartext.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: default, annotations: {chancery.dev/serves-ingresses: "true"}},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'httpsRedirect: true'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: shop, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: hosts, namespace: default}
spec:
  rego: |
    package chancery.host.show

    warn contains sprintf("host %s: cleartext %s", [input.host.name, input.host.cleartext])
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: routes, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("parents %v, takes from %v", [{p.kind | some p in input.route.parents}, {r.name | some r in input.route.takes_from}])
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop},
 spec: {ingressClassName: chancery, tls: [{hosts: [shop.test], secretName: shop}], rules: [{host: "shop.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: wildcard, namespace: blog},
 spec: {ingressClassName: chancery, rules: [{host: "*.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
