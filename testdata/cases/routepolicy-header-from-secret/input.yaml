# A header from a Secret stays in its namespace: the blog's route, canary and mirrors do not get it. Rule c lacks its Secret, and
# rule d has an unusable one. The Gateway's missing Secret closes no route of another namespace, and its changes take precedence.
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
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: gateway, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  requestHeaders: {set: {x-zone: edge}, add: {x-via: edge}, fromSecret: [{name: x-platform, secretRef: {name: token}}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: token, namespace: shop}, stringData: {header-value: "Bearer example\n"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: lines, namespace: shop}, stringData: {header-value: "one\ntwo"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: other-key, namespace: shop}, stringData: {client-secret: example}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: copy, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: shop, namespace: blog}
spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: "", kind: Service}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - name: a
    matches: [{path: {value: /a}}]
    backendRefs: [{name: web, port: 80}]
    filters:
    - {type: RequestMirror, requestMirror: {backendRef: {name: copy, port: 80}}}
    - {type: RequestMirror, requestMirror: {backendRef: {name: web, namespace: blog, port: 80}}}
  - {name: b, matches: [{path: {value: /b}}], backendRefs: [{name: web, port: 80}]}
  - {name: c, matches: [{path: {value: /c}}], backendRefs: [{name: web, port: 80}]}
  - {name: d, matches: [{path: {value: /d}}], backendRefs: [{name: web, port: 80}]}
  - {name: e, matches: [{path: {value: /e}}], backendRefs: [{name: web, port: 80}]}
  - {name: f, matches: [{path: {value: /f}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: a, namespace: shop}
spec:
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: a}
  - {group: getambassador.io, kind: Mapping, name: main}
  requestHeaders: {fromSecret: [{name: Authorization, secretRef: {name: token}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: b, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: b}]
  requestHeaders:
    fromSecret: [{name: x-zone, secretRef: {name: token}}, {name: x-via, secretRef: {name: token}}, {name: user-agent, secretRef: {name: token}}]
  responseHeaders: {fromSecret: [{name: x-token, secretRef: {name: token}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: c, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: c}]
  requestHeaders: {fromSecret: [{name: x-token, secretRef: {name: other-key}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: d, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: d}]
  requestHeaders: {fromSecret: [{name: x-token, secretRef: {name: lines}}]}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: e, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: e}]
  requestHeaders:
    set: {x-twice: a}
    fromSecret: [{name: host, secretRef: {name: token}}, {name: x-envoy-retry-on, secretRef: {name: token}}, {name: X-Twice, secretRef: {name: token}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: blog}
spec: {parentRefs: [{name: edge, namespace: default}], hostnames: [blog.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: http, namespace: default}
spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: default}
spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: main, namespace: shop}
spec: {hostname: "*", prefix: /m/, service: web, add_response_headers: {x-echo: {value: "%REQ(Authorization)%"}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: canary, namespace: shop}, spec: {hostname: "*", prefix: /m/, service: copy, weight: 10}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: canary, namespace: blog}, spec: {hostname: "*", prefix: /m/, service: web, weight: 10}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: shadow, namespace: blog}, spec: {hostname: "*", prefix: /m/, service: "192.0.2.9", shadow: true}}
