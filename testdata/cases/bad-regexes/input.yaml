# Every expression is checked: a glob, a template, one that is too large, one with an unknown group.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: gw}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: glob, namespace: app}, spec: {host: "*.apps.example.com", host_regex: true, prefix: /, service: a}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: tpl, namespace: app}, spec: {host: "am.{{CLUSTER}}.*(", host_regex: true, prefix: /, service: b}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: long, namespace: app}, spec: {hostname: "*", prefix: /long/, regex_headers: {x-forwarded-for: "[0-9.]{1,300}"}, service: a}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: group, namespace: app}, spec: {hostname: "*", prefix: /group/, service: a, regex_rewrite: {pattern: "/group/(.*)", substitution: "/\\2"}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: ok, namespace: app}, spec: {hostname: "*", prefix: /ok/, service: ok}}
