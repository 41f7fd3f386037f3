# Envoy's rate limit service, for the global limits of docs/reference/rate-limits.md.
# It counts in Redis, which runs in the same pod to keep the example short.
apiVersion: v1
kind: ConfigMap
metadata: {name: ratelimit, namespace: chancery}
data:
  limits.yaml: |
    domain: gateway
    descriptors:
    - key: customer
      rate_limit: {unit: day, requests_per_unit: 2}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ratelimit, namespace: chancery}
spec:
  selector: {matchLabels: {app: ratelimit}}
  template:
    metadata: {labels: {app: ratelimit}}
    spec:
      containers:
      - {name: redis, image: "redis:alpine"}
      - name: ratelimit
        image: envoyproxy/ratelimit:30a4ce1a
        command: [/bin/ratelimit]
        env:
        - {name: REDIS_SOCKET_TYPE, value: tcp}
        - {name: REDIS_URL, value: "localhost:6379"}
        - {name: RUNTIME_ROOT, value: /data}
        - {name: RUNTIME_SUBDIRECTORY, value: ratelimit}
        - {name: RUNTIME_WATCH_ROOT, value: "false"}
        - {name: RUNTIME_IGNOREDOTFILES, value: "true"}
        - {name: USE_STATSD, value: "false"}
        volumeMounts: [{name: limits, mountPath: /data/ratelimit/config}]
      volumes: [{name: limits, configMap: {name: ratelimit}}]
---
apiVersion: v1
kind: Service
metadata: {name: ratelimit, namespace: chancery}
spec: {selector: {app: ratelimit}, ports: [{port: 8081}]}
