# A Mapping with an invalid load balancer, health check or cluster limit is not served. Each has the error that its name describes.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: negative-ttl, namespace: app}, spec: {hostname: "*", prefix: /negative-ttl/, service: web, resolver: endpoint, load_balancer: {policy: ring_hash, cookie: {name: id, ttl: -1s}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: round-robin-with-key, namespace: app}, spec: {hostname: "*", prefix: /round-robin-with-key/, service: web, resolver: endpoint, load_balancer: {policy: round_robin, header: x-user}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: hash-without-key, namespace: app}, spec: {hostname: "*", prefix: /hash-without-key/, service: web, resolver: endpoint, load_balancer: {policy: maglev}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: grpc-check-over-http1, namespace: app}, spec: {hostname: "*", prefix: /grpc-check-over-http1/, service: web, resolver: endpoint, health_checks: [{health_check: {grpc: {upstream_name: web}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: relative-check-path, namespace: app}, spec: {hostname: "*", prefix: /relative-check-path/, service: web, resolver: endpoint, health_checks: [{health_check: {http: {path: health}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: reversed-statuses, namespace: app}, spec: {hostname: "*", prefix: /reversed-statuses/, service: web, resolver: endpoint, health_checks: [{health_check: {http: {path: /health, expected_statuses: [{min: 300, max: 200}]}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: short-interval, namespace: app}, spec: {hostname: "*", prefix: /short-interval/, service: web, resolver: endpoint, health_checks: [{interval: 500us, health_check: {http: {path: /health}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: negative-threshold, namespace: app}, spec: {hostname: "*", prefix: /negative-threshold/, service: web, resolver: endpoint, health_checks: [{healthy_threshold: -1, health_check: {http: {path: /health}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: zero-threshold, namespace: app}, spec: {hostname: "*", prefix: /zero-threshold/, service: web, resolver: endpoint, health_checks: [{unhealthy_threshold: 0, health_check: {http: {path: /health}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: huge-timeout, namespace: app}, spec: {hostname: "*", prefix: /huge-timeout/, service: web, timeout_ms: 100000000000001}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: negative-limit, namespace: app}, spec: {hostname: "*", prefix: /negative-limit/, service: web, circuit_breakers: [{max_requests: -1}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: huge-limit, namespace: app}, spec: {hostname: "*", prefix: /huge-limit/, service: web, circuit_breakers: [{max_requests: 4294967296}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: priority-twice, namespace: app}, spec: {hostname: "*", prefix: /priority-twice/, service: web, circuit_breakers: [{max_requests: 1}, {priority: default, max_requests: 2}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: valid, namespace: app}, spec: {hostname: "*", prefix: /valid/, service: web, resolver: endpoint, load_balancer: {policy: least_request}, health_checks: [{health_check: {http: {path: /health, expected_statuses: [{min: 200, max: 299}]}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: valid-grpc, namespace: app}, spec: {hostname: "*", prefix: /valid-grpc/, service: web, grpc: true, resolver: endpoint, health_checks: [{interval: 1s, healthy_threshold: 3, health_check: {grpc: {upstream_name: web}}}]}}
