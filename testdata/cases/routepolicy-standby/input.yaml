# A standby must be another Service with endpoints and with the protocol of the backend. After an error, the route is served without it.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: sorry, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: external, namespace: shop}, spec: {type: ExternalName, externalName: sorry.test, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: h2c, namespace: shop}, spec: {ports: [{port: 80, appProtocol: kubernetes.io/h2c}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: tls, namespace: shop}, spec: {ports: [{port: 80, appProtocol: https}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: ports, namespace: shop}, spec: {ports: [{name: a, port: 80}, {name: b, port: 81}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: valid, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /valid}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: valid, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: valid}]
  backend: {standby: {name: sorry, port: 80}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other-port, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /other-port}}], backendRefs: [{name: ports, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: other-port, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: other-port}]
  backend: {standby: {name: ports, port: 81}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: itself, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /itself}}], backendRefs: [{name: web, port: 80}]}]}}
---
# A route to the standby itself has no standby, and no diagnostic.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: itself, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: itself}]
  backend: {standby: {name: web, port: 80}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: absent, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /absent}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: absent, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: absent}]
  backend: {standby: {name: absent, port: 80}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: no-port, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /no-port}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: no-port, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: no-port}]
  backend: {standby: {name: sorry, port: 81}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: external, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /external}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: external, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: external}]
  backend: {standby: {name: external, port: 80}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: h2c, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /h2c}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: h2c, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: h2c}]
  backend: {standby: {name: h2c, port: 80}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: tls, namespace: shop}, spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /tls}}], backendRefs: [{name: web, port: 80}]}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: tls, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: tls}]
  backend: {standby: {name: tls, port: 80}}
