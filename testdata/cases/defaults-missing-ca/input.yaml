# A server whose CA is missing is not called.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: blog}, spec: {hostname: blog.test, prefix: /, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: limited, namespace: blog}, spec: {hostname: blog.test, prefix: /limited/, service: web, labels: {ambassador: [{all: [{generic_key: {value: all}}]}]}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: chancery-defaults, namespace: default}
data:
  defaults.yaml: |
    tracing: {url: "https://otel.example.com:4317", caSecretRef: {name: ca}}
    rateLimitServer: {url: "https://limits.example.com", caSecretRef: {name: ca}}
