# A canary inherits the guards of its main Mapping. If that is rejected, the requests get 503. An unguarded canary takes all requests.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: gw}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: unresolved, namespace: app}, spec: {hostname: '*', prefix: /unresolved/, service: main, resolver: gone}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: unresolved-canary, namespace: app}, spec: {hostname: '*', prefix: /unresolved/, service: canary, weight: 10}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: invalid, namespace: app}, spec: {hostname: '*', prefix: /invalid/, service: main, timeout_ms: -1}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: invalid-canary, namespace: app}, spec: {hostname: '*', prefix: /invalid/, service: canary, weight: 10}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: open, namespace: app}, spec: {hostname: '*', prefix: /open/, service: main, resolver: gone}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: open-canary, namespace: app}, spec: {hostname: '*', prefix: /open/, service: canary, weight: 10}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: app}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: unresolved}, {group: getambassador.io, kind: Mapping, name: invalid}], ipAllow: [192.0.2.0/24]}}
