# With retry, the default timeout of an Ingress applies to each try. The conditions of f would repeat a slow POST, so it has none.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: a, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: a.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: a}]
  retry: {attempts: 2, codes: [503]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: b, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: b.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: b}]
  retry: {attempts: 2, perTryTimeout: 3s}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: c, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: c.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: c, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: c}]
  retry: {attempts: 2}
  timeouts: {request: 3s}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: d, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: d.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: d, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: d}]
  retry: {attempts: 0}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: f, namespace: shop}
spec:
  ingressClassName: chancery
  rules: [{host: f.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: f, namespace: shop}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: f}]
  retry: {conditions: [5xx]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - name: e
    matches: [{path: {value: /e}}]
    backendRefs: [{name: web, port: 80}]
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: e, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: e}]
  retry: {attempts: 2}
