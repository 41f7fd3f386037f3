# The rows of the table in docs/guides/ingress-nginx-migration.md, which `make generate` writes. Only tests read this file.
# They fail if the module reads an annotation that is missing here, or if it does not accept an example.
#
# section is the anchor of the heading with the details. needs lists the annotations without which the example has no effect.
# difference is empty if none is known. warning is a part of the warning that the example gets.

- section: rewrite-the-path-rewrite-target-use-regex
  annotations:
  - {name: rewrite-target, example: /$1, difference: "A target with a query, a backslash or white space gives 503."}
  - {name: use-regex, example: "true", difference: Paths must have RE2 syntax.}
  - {name: x-forwarded-prefix, example: /api}
  - {name: upstream-vhost, example: internal.example.com, difference: "Its only variables are `$host` or `$http_host` as the whole value, `$service_name` and `$namespace`."}

- section: redirect-to-https-ssl-redirect
  annotations:
  - {name: ssl-redirect, example: "false", difference: Another namespace's `tls` entry causes no redirect.}
  - {name: force-ssl-redirect, example: "true", difference: "A load balancer that terminates TLS must be [trusted](#behind-a-load-balancer)."}
  - {name: preserve-trailing-slash, example: "true", difference: It has no effect. The redirect always keeps the slash.}
  - {name: hsts, example: "false", difference: &onlyConfigMap ingress-nginx reads it only from the ConfigMap.}
  - {name: hsts-max-age, example: "86400", difference: *onlyConfigMap}
  - {name: hsts-include-subdomains, example: "false", difference: *onlyConfigMap}
  - {name: hsts-preload, example: "true", difference: *onlyConfigMap}

- section: other-redirects-app-root-permanent-redirect
  annotations:
  - {name: app-root, example: /app, difference: &variables "Only [some variables](#variables) are supported."}
  - {name: permanent-redirect, example: "https://new.example.com$request_uri", difference: *variables}
  - {name: permanent-redirect-code, example: "308", needs: [permanent-redirect], difference: &redirectCodes "With `$1` to `$9` in the URL, it must be 301, 302, 303, 307 or 308."}
  - {name: temporal-redirect, example: "https://status.example.com", difference: *variables}
  - {name: temporal-redirect-code, example: "307", needs: [temporal-redirect], difference: *redirectCodes}

- section: upload-size-proxy-body-size
  annotations:
  - {name: proxy-body-size, example: 8m, difference: The backend can receive the start of a chunked body that is too large.}

- section: chunked-uploads-proxy-request-buffering
  annotations:
  - {name: proxy-request-buffering, example: "on", difference: "It is off by default, and needs a `proxy-body-size` of at most `10m`."}
  - {name: client-body-buffer-size, example: 1m, difference: &noEffect "It has no effect, and gets no warning."}

- section: large-response-headers-proxy-buffer-size
  annotations:
  - {name: proxy-buffer-size, example: 128k, difference: "It only raises Envoy's limit for response headers, to at most `8m`."}
  - {name: proxy-buffering, example: "off", difference: *noEffect}
  - {name: proxy-buffers-number, example: "4", difference: *noEffect}
  - {name: proxy-busy-buffers-size, example: 256k, difference: *noEffect}
  - {name: proxy-max-temp-file-size, example: 1024m, difference: *noEffect}

- section: timeouts-and-retries-proxy-read-timeout
  annotations:
  - {name: proxy-read-timeout, example: "3600", difference: A request that exceeds it is not retried.}
  - {name: proxy-send-timeout, example: "3600", difference: It applies only if it exceeds the read timeout.}
  - {name: proxy-connect-timeout, example: "10"}
  - {name: proxy-next-upstream, example: error timeout, difference: "Values other than `error`, `timeout` and `off` only get a warning."}
  - {name: proxy-next-upstream-tries, example: "2", difference: "`0` means three tries."}

- section: https-and-grpc-backends-backend-protocol
  annotations:
  - {name: backend-protocol, example: HTTPS, difference: "`FCGI` and `AUTO_HTTP` give 503."}
  - {name: proxy-ssl-verify, example: "on", needs: [backend-protocol, proxy-ssl-secret, proxy-ssl-name], difference: It gives 503 without the annotations that it needs.}
  - {name: proxy-ssl-secret, example: shop/backend-ca, needs: [backend-protocol], difference: &otherNamespace "Another namespace must be in [`secretNamespaces`](#settings)."}
  - {name: proxy-ssl-name, example: web.shop.svc, needs: [backend-protocol], difference: It must be a literal name. Verification compares it only with subject alternative names.}
  - {name: proxy-ssl-server-name, example: "on", needs: [backend-protocol, proxy-ssl-name], difference: "Without `proxy-ssl-name`, it only gets a warning."}

- section: ip-allowlist-whitelist-source-range
  annotations:
  - {name: whitelist-source-range, example: "10.0.0.0/8,192.0.2.7", difference: &challenges cert-manager's challenge paths skip it.}
  - {name: allowlist-source-range, example: "10.0.0.0/8,192.0.2.7", difference: *challenges}
  - {name: denylist-source-range, example: 198.51.100.0/24, difference: *challenges}

- section: basic-auth-auth-type-auth-secret
  annotations:
  - {name: auth-type, example: basic, needs: [auth-secret], difference: Any other type gives 503.}
  - {name: auth-secret, example: users, needs: [auth-type], difference: *otherNamespace}
  - {name: auth-secret-type, example: auth-file, needs: [auth-type, auth-secret], difference: "`auth-map` gives 503."}
  - {name: auth-realm, example: Staff only, needs: [auth-type, auth-secret]}

- section: external-authentication-auth-url-auth-signin
  annotations:
  - {name: auth-url, example: "https://auth.example.com/oauth2/auth", difference: An `https` service needs a publicly trusted certificate. Responses are not cached.}
  - {name: auth-signin, example: "https://auth.example.com/oauth2/start?rd=$scheme://$host$escaped_request_uri", needs: [auth-url], difference: *variables}
  - {name: auth-response-headers, example: "X-Auth-Request-User,X-Auth-Request-Email", needs: [auth-url]}
  - {name: auth-method, example: GET, needs: [auth-url], difference: Any other method gives 503.}
  - {name: auth-snippet, example: proxy_set_header X-Forwarded-Method $request_method;, needs: [auth-url], difference: "It gives 503 unless it only repeats [the headers that the service always gets](#headers-for-the-auth-service)."}
  - {name: auth-proxy-set-headers, example: "", needs: [auth-url], difference: It is not supported. Any other value gives 503.}
  - {name: enable-global-auth, example: "false", difference: "`\"true\"` gives 503 without `auth-url`, or `global-auth-url` in [`config`](#settings)."}

- section: skip-authentication-for-some-addresses-satisfy
  annotations:
  - {name: satisfy, example: any, needs: [whitelist-source-range, auth-url], difference: "A denylist, a snippet's rules and a second kind of authentication still apply."}

- section: client-certificates-mtls-auth-tls-secret
  annotations:
  - {name: auth-tls-secret, example: shop/client-ca, difference: Each rule needs a host. The depth of the chain is not limited.}
  - {name: auth-tls-verify-client, example: "on", needs: [auth-tls-secret], difference: A client without a certificate gets a failed handshake.}
  - {name: auth-tls-match-cn, example: CN=anna, needs: [auth-tls-secret], difference: "It must have RE2 syntax, and gives 503 if the certificate is optional."}
  - {name: auth-tls-pass-certificate-to-upstream, example: "true", needs: [auth-tls-secret]}

- section: tls-passthrough-ssl-passthrough
  annotations:
  - {name: ssl-passthrough, example: "true", difference: "It needs the setting `sslPassthrough`, an exact host, only the path `/`, and no guard."}

- section: cors-enable-cors-cors-allow-origin
  annotations:
  - {name: enable-cors, example: "true", difference: Only requests with `Origin` get CORS headers. Preflights get 200.}
  - {name: cors-allow-origin, example: "https://app.example.com, https://*.example.org", needs: [enable-cors], difference: "For `*`, the response names the request's origin."}
  - {name: cors-allow-credentials, example: "false", needs: [enable-cors], difference: The origin `*` never allows credentials.}
  - {name: cors-allow-methods, example: "GET, POST", needs: [enable-cors]}
  - {name: cors-allow-headers, example: "Authorization, Content-Type", needs: [enable-cors]}
  - {name: cors-expose-headers, example: X-Request-ID, needs: [enable-cors]}
  - {name: cors-max-age, example: "600", needs: [enable-cors]}

- section: rate-limits-limit-rps-limit-rpm
  annotations:
  - {name: limit-rps, example: "10", difference: &perPath Each path and canary rule has its own limit.}
  - {name: limit-rpm, example: "300", difference: *perPath}
  - {name: limit-burst-multiplier, example: "3", needs: [limit-rps]}
  - {name: limit-req-status-code, example: "429", needs: [limit-rps], difference: *onlyConfigMap}
  - {name: limit-allowlist, example: 10.0.0.0/8, needs: [limit-rps], difference: &notRate It does not exempt clients from `limit-rate`.}
  - {name: limit-whitelist, example: 10.0.0.0/8, needs: [limit-rps], difference: *notRate}
  - {name: limit-rate, example: "512", difference: It does not need `proxy-buffering`.}
  - {name: limit-connections, example: "20", warning: is not applied, difference: "It is not applied, and gets a warning."}

- section: sticky-sessions-affinity-upstream-hash-by
  annotations:
  - {name: affinity, example: cookie, difference: The cookie encodes the pod's address.}
  - {name: affinity-mode, example: persistent, needs: [affinity], difference: "It is always `persistent`. `balanced` gets a warning."}
  - {name: session-cookie-name, example: route, needs: [affinity]}
  - {name: session-cookie-path, example: /, needs: [affinity]}
  - {name: session-cookie-domain, example: example.com, needs: [affinity]}
  - {name: session-cookie-samesite, example: Lax, needs: [affinity]}
  - {name: session-cookie-secure, example: "true", needs: [affinity]}
  - {name: session-cookie-max-age, example: "86400", needs: [affinity]}
  - {name: session-cookie-expires, example: "86400", needs: [affinity], difference: It is only the default of `session-cookie-max-age`.}
  - {name: upstream-hash-by, example: $remote_addr, difference: "With an unsupported variable, it only gets a warning."}
  - {name: load-balance, example: ewma, difference: "`ewma` selects the pod with the fewest active requests."}
  - {name: service-upstream, example: "true"}

- section: canary-releases-canary-canary-weight-canary-by-header
  annotations:
  - {name: canary, example: "true", difference: "The main Ingress must be in the same namespace. Its `affinity`, `load-balance` and `upstream-hash-by` apply, instead of the canary's own."}
  - {name: canary-weight, example: "10", needs: [canary]}
  - {name: canary-weight-total, example: "1000", needs: [canary, canary-weight]}
  - {name: canary-by-header, example: X-Canary, needs: [canary], difference: It also sees a header with an underscore.}
  - {name: canary-by-header-value, example: beta, needs: [canary, canary-by-header]}
  - {name: canary-by-header-pattern, example: ^beta-, needs: [canary, canary-by-header], difference: It must have RE2 syntax.}
  - {name: canary-by-cookie, example: canary, needs: [canary]}

- section: error-pages-custom-http-errors-default-backend
  annotations:
  - {name: custom-http-errors, example: "404,503", needs: [default-backend], difference: The pages do not replace a guard's rejection.}
  - {name: default-backend, example: error-pages, difference: "With a TLS or gRPC backend, or with `service-upstream`, it serves only the pages of `custom-http-errors`."}

- section: turn-off-the-access-log-enable-access-log
  annotations:
  - {name: enable-access-log, example: "false", difference: It needs `accessLog.routeLevels`.}

- section: modsecurity
  annotations:
  - {name: enable-modsecurity, example: "true", needs: [modsecurity-snippet], warning: &detects only detects attacks, difference: &firewall "`\"true\"` gives 503, unless the snippet only detects attacks."}
  - {name: enable-owasp-core-rules, example: "true", needs: [modsecurity-snippet], warning: *detects, difference: *firewall}
  - {name: modsecurity-snippet, example: SecRuleEngine DetectionOnly, warning: *detects, difference: No rule runs. A snippet that can reject requests gives 503.}
  - {name: modsecurity-transaction-id, example: $request_id, needs: [modsecurity-snippet], warning: *detects, difference: It has no effect.}

- section: added-hosts
  annotations:
  - {name: server-alias, example: shop.example.org, difference: &addedHost The host is added only if it takes no requests from another route and bypasses no restriction.}
  - {name: from-to-www-redirect, example: "true", difference: *addedHost}

- section: snippets
  annotations:
  - {name: configuration-snippet, example: 'more_set_headers "X-Frame-Options: DENY";', difference: An unsupported directive gives 503.}
  - {name: server-snippet, example: "location /metrics { deny all; }", difference: An unsupported directive gives 503 on the whole host.}
