apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: admin, namespace: shop}
spec:
  parentRefs: [{name: public, namespace: chancery}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: ingress, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: shop.test, http: {paths: [{path: /ingress, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: mapping, namespace: shop}
spec: {hostname: shop.test, prefix: /mapping, rewrite: "", service: web}
