# A field without effect gets a warning, and its Mapping is served. The Mappings named quiet-* get no diagnostic.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: prefix-redirect, namespace: app}, spec: {hostname: "*", prefix: /prefix-redirect/, service: web, prefix_redirect: /a}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: regex-redirect, namespace: app}, spec: {hostname: "*", prefix: /regex-redirect/, service: web, regex_redirect: {pattern: a, substitution: b}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: redirect-code, namespace: app}, spec: {hostname: "*", prefix: /redirect-code/, service: web, redirect_response_code: 302}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: authority, namespace: app}, spec: {hostname: "*", prefix: /authority/, service: web, headers: {":authority": a.test}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: outliers-of-one-address, namespace: app}, spec: {hostname: "*", prefix: /outliers-of-one-address/, service: web, dns_type: logical_dns, outlier_detection: "true"}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-outliers-off, namespace: app}, spec: {hostname: "*", prefix: /quiet-outliers-off/, service: web, dns_type: logical_dns, outlier_detection: "false"}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-empty-rewrite, namespace: app}, spec: {hostname: "*", prefix: /quiet-empty-rewrite/, service: web, rewrite: "", regex_rewrite: {pattern: a, substitution: b}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-default-rewrite, namespace: app}, spec: {hostname: "*", prefix: /quiet-default-rewrite/, service: web, rewrite: /, regex_rewrite: {pattern: a, substitution: b}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-no-timeout, namespace: app}, spec: {hostname: "*", prefix: /quiet-no-timeout/, service: web, timeout_ms: 0, retry_policy: {retry_on: 5xx, per_try_timeout: 1s}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-defaults, namespace: app}, spec: {hostname: "*", prefix: /quiet-defaults/, service: web, auto_host_rewrite: false, case_sensitive: true, priority: default}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-redirect, namespace: app}, spec: {hostname: "*", prefix: /quiet-redirect/, service: "[2001:db8::1]", host_redirect: true, auto_host_rewrite: false, rewrite: ""}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-case-of-regex, namespace: app}, spec: {hostname: "*", prefix: /r.*, prefix_regex: true, rewrite: "", case_sensitive: true, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: quiet-any-host-with-port, namespace: app}, spec: {hostname: "*:8080", prefix: /port/, service: web}}
