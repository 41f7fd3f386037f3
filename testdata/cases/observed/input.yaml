# Access logs and traces go to services; a LogService always uses HTTP/2, and a second TracingService is ignored.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: clear, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: star, namespace: gw}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: LogService, metadata: {name: log, namespace: gw}, spec: {service: "als:9000", driver: http, protocol_version: v3, driver_config: {additional_log_headers: [{header_name: x-a}]}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TracingService, metadata: {name: tracing, namespace: gw}, spec: {service: "zipkin:9411", driver: zipkin}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TracingService, metadata: {name: second, namespace: zzz}, spec: {service: "l:80", driver: zipkin}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: all, namespace: gw}, spec: {hostname: "*", prefix: /, service: "svc:8080"}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: open, namespace: gw}, spec: {hostname: "*", prefix: /open/, service: "svc:8081", bypass_auth: true}}
