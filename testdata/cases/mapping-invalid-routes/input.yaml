# A Mapping with an invalid match, rewrite, retry policy or redirect is not served. Each has the error that its name describes.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: empty-port, namespace: app}, spec: {hostname: "a.test:", prefix: /empty-port/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: six-digit-port, namespace: app}, spec: {hostname: "a.test:100000", prefix: /six-digit-port/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: named-port, namespace: app}, spec: {hostname: "a.test:http", prefix: /named-port/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: port-65536, namespace: app}, spec: {hostname: "a.test:65536", prefix: /port-65536/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: port-after-glob, namespace: app}, spec: {hostname: "a.*:8080", prefix: /port-after-glob/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: only-dot, namespace: app}, spec: {hostname: "*.", prefix: /only-dot/, service: web}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: unnamed-parameter, namespace: app}, spec: {hostname: "*", prefix: /unnamed-parameter/, service: web, query_parameters: {"": a}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: parameter-regex, namespace: app}, spec: {hostname: "*", prefix: /parameter-regex/, service: web, regex_query_parameters: {id: "("}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: method-regex, namespace: app}, spec: {hostname: "*", prefix: /method-regex/, service: web, method: "(", method_regex: true}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: no-pattern, namespace: app}, spec: {hostname: "*", prefix: /no-pattern/, service: web, regex_rewrite: {substitution: /a}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: negative-try-timeout, namespace: app}, spec: {hostname: "*", prefix: /negative-try-timeout/, service: web, retry_policy: {retry_on: 5xx, per_try_timeout: -1s}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: newline-in-path, namespace: app}, spec: {hostname: "*", prefix: /newline-in-path/, service: web, host_redirect: true, path_redirect: "/a\nb"}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: newline-in-prefix, namespace: app}, spec: {hostname: "*", prefix: /newline-in-prefix/, service: web, host_redirect: true, prefix_redirect: "/a\nb"}}
---
# An invalid entry in a list of allowed values affects only that entry.
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: entries, namespace: app}, spec: {hostname: "*", prefix: /entries/, service: web, allow_upgrade: ["", "a\nb", websocket], cors: {origins: ["", "https://a\n.test", "https://b.test"]}}}
---
# path_redirect takes precedence.
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: two-redirects, namespace: app}, spec: {hostname: "*", prefix: /two-redirects/, service: new.test, host_redirect: true, path_redirect: /new, regex_redirect: {pattern: a, substitution: b}}}
