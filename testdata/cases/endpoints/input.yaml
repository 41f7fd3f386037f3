# The endpoint resolver: sets without ready endpoints stay empty, addresses in two slices count once, any resolver name works, a missing Service costs its route only.
# The requests of a Mapping without its resolver or TLSContext reach a wider Mapping, unless they would skip a guard.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: gw}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web-1, namespace: app, labels: {kubernetes.io/service-name: web}}, addressType: IPv4, ports: [{port: 8080}], endpoints: [{addresses: [10.0.0.7], conditions: {ready: false}}]}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: app}, spec: {hostname: "*", prefix: /web/, service: web, resolver: endpoint, load_balancer: {policy: round_robin}}}
---
{apiVersion: v1, kind: Service, metadata: {name: two, namespace: app}, spec: {ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: two-a, namespace: app, labels: {kubernetes.io/service-name: two}}, addressType: IPv4, ports: [{port: 8080}], endpoints: [{addresses: [10.0.0.2], conditions: {ready: true}}, {addresses: [10.0.0.1], conditions: {ready: true}}]}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: two-b, namespace: app, labels: {kubernetes.io/service-name: two}}, addressType: IPv4, ports: [{port: 8080}], endpoints: [{addresses: [10.0.0.2], conditions: {ready: true}}]}
---
{apiVersion: getambassador.io/v3alpha1, kind: KubernetesEndpointResolver, metadata: {name: my-eps, namespace: app}, spec: {ambassador_id: [default]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: two, namespace: app}, spec: {hostname: "*", prefix: /two/, service: two, resolver: my-eps}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: lost, namespace: app}, spec: {hostname: "*", prefix: /lost/, service: no-such.ns, resolver: endpoint}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: bad, namespace: app}, spec: {hostname: "*", prefix: /bad/, service: web, resolver: no-such-resolver}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: open, namespace: app}, spec: {hostname: "*", prefix: /two/open/, service: web, resolver: no-such-resolver}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: admin, namespace: app}, spec: {hostname: "*", prefix: /two/admin/, service: web, resolver: no-such-resolver}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: secure, namespace: app}, spec: {hostname: "*", prefix: /two/secure/, service: web, tls: no-such-context}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: app}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}, {group: getambassador.io, kind: Mapping, name: secure}], ipAllow: [192.0.2.0/24]}}
