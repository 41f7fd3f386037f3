# A guard annotation that Chancery does not apply closes its routes, until a guard of their own that is as strong replaces it.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}, {name: db, port: 5432, protocol: TCP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: office}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 81, protocol: HTTP}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: office}], ipAllow: [192.0.2.0/24]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: marked, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 82, protocol: HTTP}, {name: db, port: 5433, protocol: TCP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, annotations: {konghq.com/plugins: login}}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users}, stringData: {htpasswd: "anna:{SHA}w0mcJylzCn+AfvuGdqkty2+KP48="}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: bare, annotations: {konghq.com/plugins: login}}
spec: {parentRefs: [{name: edge}], hostnames: [bare.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: ignored, annotations: {konghq.com/plugins: login, chancery.dev/ignore-annotations: konghq.com/plugins}}
spec: {parentRefs: [{name: edge}], hostnames: [ignored.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: password, annotations: {konghq.com/plugins: login}}
spec: {parentRefs: [{name: edge}], hostnames: [password.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: password}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: password}], basicAuth: {secretRef: {name: users}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: weaker, annotations: {konghq.com/plugins: login}}
spec: {parentRefs: [{name: edge}], hostnames: [weaker.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: weaker}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: weaker}], ipAllow: [192.0.2.0/24]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: listed, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}}
spec: {parentRefs: [{name: edge}], hostnames: [listed.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: listed}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: listed}], ipAllow: [192.0.2.0/24]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: denied, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}}
spec: {parentRefs: [{name: edge}], hostnames: [denied.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: denied}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: denied}], ipDeny: [192.0.2.1]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: inherits, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}}
spec: {parentRefs: [{name: office}], hostnames: [inherits.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: below}
spec: {parentRefs: [{name: marked}], hostnames: [below.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: backend}
spec: {parentRefs: [{name: edge}], hostnames: [backend.test], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: api, port: 80}]}, {backendRefs: [{name: web, port: 80}]}]}
---
{apiVersion: gateway.networking.k8s.io/v1alpha2, kind: TCPRoute, metadata: {name: db, annotations: {konghq.com/plugins: login}}, spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1alpha2, kind: TCPRoute, metadata: {name: below}, spec: {parentRefs: [{name: marked}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: backend}
spec:
  ingressClassName: chancery
  rules:
  - host: ingress.test
    http:
      paths:
      - {path: /api, pathType: Prefix, backend: {service: {name: api, port: {number: 80}}}}
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: lists, annotations: {chancery.dev/allow-lists: office}}, spec: {hostname: "lists.test:8080", prefix: /, service: web}}
