# Ingresses and Emissary's Mappings do not attach to a Gateway. This Listener gives them a port.
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: other-apis, namespace: chancery}
spec: {port: 8081, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: chancery}
spec: {controller: chancery.dev/ingress-controller}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: chancery}
spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}
---
# Your machine has no cluster DNS, so these routes must use the EndpointSlices too.
apiVersion: getambassador.io/v3alpha1
kind: KubernetesEndpointResolver
metadata: {name: endpoint, namespace: chancery}
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: chancery}
spec:
  config:
    resolver: endpoint
    strip_matching_host_port: true # A Mapping would compare the port in the Host header too.
---
# The Service of tenant music through the two other route APIs.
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
