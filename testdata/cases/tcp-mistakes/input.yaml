# A TCPMapping with an invalid value opens no port.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: port-65536, namespace: app}, spec: {port: 65536, service: db:5432}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: partial-glob, namespace: app}, spec: {port: 9001, host: "db.*", service: db:5432}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: negative-timeout, namespace: app}, spec: {port: 9002, idle_timeout_ms: "-1", service: db:5432}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: huge-timeout, namespace: app}, spec: {port: 9003, idle_timeout_ms: "100000000000001", service: db:5432}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: app}, spec: {hostname: "*", prefix: /web/, service: web}}
