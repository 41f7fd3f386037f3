# The objects of tenant music.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: store, namespace: music}
spec:
  parentRefs: [{name: public, namespace: chancery, sectionName: http}]
  hostnames: [music.localhost]
  rules:
  - matches: [{path: {value: /store}}]
    filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
    backendRefs: [{name: store, port: 80}]
    timeouts: {request: 10s}
---
# The same Service through the two other route APIs, on port 8081. The guardrail checks all three routes.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: albums, namespace: music}
spec:
  ingressClassName: chancery
  rules:
  - host: music.localhost
    http:
      paths: [{path: /albums, pathType: Prefix, backend: {service: {name: store, port: {number: 80}}}}]
---
# An Ingress has no field for a timeout.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: albums, namespace: music}
spec:
  targetRefs: [{group: networking.k8s.io, kind: Ingress, name: albums}]
  timeouts: {request: 10s}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: radio, namespace: music}
spec: {hostname: music.localhost, prefix: /radio/, rewrite: "", service: store, timeout_ms: 10000}
---
apiVersion: v1
kind: Service
metadata: {name: store, namespace: music}
spec:
  ports: [{name: http, port: 80}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: store-1
  namespace: music
  labels: {kubernetes.io/service-name: store}
addressType: IPv4
ports: [{name: http, port: PORT(music)}]
endpoints: [{addresses: [127.0.0.1]}]
