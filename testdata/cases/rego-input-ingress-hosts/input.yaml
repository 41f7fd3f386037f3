# With httpsRedirect, the host of an Ingress redirects clear text. Only a host with nothing but ACME challenges has challenge.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: chancery-defaults, namespace: default}
data:
  client.yaml: |
    httpsRedirect: true
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: hosts, namespace: default}
spec:
  rego: |
    package chancery.host.show

    warn contains sprintf("host %s: cleartext %s, challenge %v", [input.host.name, input.host.cleartext, input.host.challenge])
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: routes, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("route: cleartext %v, challenge %v", [input.route.cleartext, input.route.challenge])
---
{apiVersion: v1, kind: Secret, metadata: {name: shop, namespace: shop}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: shop, annotations: {kubernetes.io/ingress.class: ambassador}} # keeps the default host away
spec:
  tls: [{hosts: [shop.test], secretName: shop}]
  rules:
  - host: shop.test
    http:
      paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: other, namespace: default}
spec:
  hostname: other.test
  requestPolicy: {insecure: {action: Route}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: solver, namespace: shop}
spec:
  ingressClassName: chancery
  rules:
  - host: new.test
    http:
      paths: [{path: /.well-known/acme-challenge/token, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]
