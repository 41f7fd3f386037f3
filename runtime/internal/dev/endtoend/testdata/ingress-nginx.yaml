# Cases for TestIngressNginx. The case NAME is served on the host NAME.test.
#
# ingresses: annotations without their prefix, and PATH (/), TYPE (Prefix), TO (Service a), PORT, NAMESPACE (app), TLS (a Secret) and CLASS (nginx).
# requests:  "PATH | header: value | ...", then the lines expected: the status, "< response header", "> header at the backend",
#            "backend NAME", "path PATH", or "not PREFIX".
# report:    the diagnostics of chancery check, as "INDEX-OF-INGRESS SEVERITY FIELD".

defaults:
  ingresses: [{PATH: /app}]
  requests:
  - ["/app/x?q=1 | host: defaults.test:80", 200, "path /app/x?q=1", "> x-forwarded-host: defaults.test:80", "not < strict"]
  - ["/app | x-real-ip: 192.0.2.1 | x-forwarded-for: 192.0.2.1 | proxy: x", "> x-real-ip: 127.0.0.1", "> x-forwarded-for: 127.0.0.1", "not > proxy"]
  - [/app, 200, "> x-scheme: http", "not > x-envoy-expected-rq-timeout-ms"]
  - ["/app | x_user: root | x-user: ann", "> x-user: ann", "not > x_user"]
  - [/apple, 404]
  - ["/app | BODY: 1048576", 200]
  - ["/app | LENGTH: 1048577", 413]
classes:
  ingresses: [{CLASS: other, TLS: cert, TO: missing, PORT: "name: web", PATH: /other}, {CLASS: traefik}]
  requests: [[/other, 503], [/, 404]]
  report: ["0 warning spec.rules[0].http.paths[0].backend.service", "1 warning spec.ingressClassName"]
https:
  ingresses: [{TLS: cert}, {PATH: /neighbor}, {PATH: /clear, ssl-redirect: false}, {PATH: /.well-known/acme-challenge}]
  requests:
  - ["/x?q=1 | host: https.test:8080", 308, "< location: https://https.test/x?q=1"]
  - ["/x | x-forwarded-proto: https", 308]
  - ["/x | TLS", 200, "< strict-transport-security: max-age=31536000; includeSubDomains", "> x-forwarded-port: 443"]
  - [/neighbor, 308]
  - [/clear, 200]
  - [/.well-known/acme-challenge/token, 200]
https-policy:
  ingresses: [{TLS: cert}, {PATH: /own, auth-type: basic, auth-secret: apr1}]
  requests: [[/, 308], ["/ | TLS", 401], [/own, 308], ["/own | TLS", 401]]
https-without-certificate:
  ingresses: [{force-ssl-redirect: true}, {PATH: /pending, TLS: missing}]
  requests: [[/, 308], [/pending, 308]]
  report: ["1 error spec.tls[0].secretName"]

alias:
  ingresses:
  - {TLS: cert, server-alias: "alias-2.test, *.alias.test"}
  - {PATH: /admin, auth-type: basic, auth-secret: apr1}
  requests:
  - ["/x | NAME: alias-2.test", 308, "< location: https://alias-2.test/x"]
  - ["/x | NAME: alias-2.test | TLS", 200]
  - ["/admin | NAME: alias-2.test | TLS", 401]
  - ["//admin | NAME: alias-2.test | TLS", 400]
  report: [0 warning server-alias]
alias-certificate:
  ingresses: [{TLS: cert, server-alias: alias-3.test, auth-tls-secret: app/ca}]
  requests:
  - ["/ | NAME: alias-3.test | TLS: trusted", 200]
  - ["/ | NAME: alias-3.test | TLS: untrusted", no response]
from-www:
  ingresses: [{TLS: cert, PATH: /app, from-to-www-redirect: true}]
  requests:
  - ["/x?q=1 | NAME: www.from-www.test", 308, "< location: http://from-www.test/x?q=1"]
  - ["/x | NAME: www.from-www.test | TLS", 308, "< location: https://from-www.test/x"]

rewrite:
  ingresses:
  - {PATH: "/api(/|$)(.*)", TYPE: ImplementationSpecific, rewrite-target: /$2, x-forwarded-prefix: /api}
  - {PATH: /whole, rewrite-target: /$1}
  - {PATH: "/away/?(.*)", TYPE: ImplementationSpecific, rewrite-target: "https://new.test/to/$1"}
  - {PATH: /neighbor, TO: b}
  requests:
  - ["/API/v1/x?q=1", "path /v1/x?q=1", "> x-forwarded-prefix: /api"]
  - [/api, path /]
  - [/apiary, 404]
  - [/whole/x, path /]
  - ["/away/x?q=1", 302, "< location: https://new.test/to/x?q=1"]
  - [/NEIGHBORHOOD, backend b, path /NEIGHBORHOOD]
regex:
  ingresses:
  - {PATH: "/v[0-9]+/users", TYPE: ImplementationSpecific, use-regex: true, TO: b}
  - {PATH: /v1, TYPE: Exact}
  - {PATH: "/v1/x(?!y)", TYPE: ImplementationSpecific}
  requests: [[/v1/users/7, backend b], [/v1/other, backend a], [/a/v1/users, 404], [/v1/xz, 503]]
  report: ["2 error spec.rules[0].http.paths[0].path"]
redirects:
  ingresses:
  - {PATH: /app, app-root: /app}
  - {PATH: /moved, permanent-redirect: "https://new.test/a%20b"}
  - {PATH: /kept, permanent-redirect: "https://new.test$request_uri", permanent-redirect-code: 308}
  - {PATH: /found, temporal-redirect: "https://new.test"}
  - {PATH: /other, temporal-redirect: "https://new.test", temporal-redirect-code: 307}
  - {PATH: /no-service, permanent-redirect: "https://new.test", TO: missing}
  requests:
  - [/, 302, "< location: http://redirects.test/app"]
  - [/app, 200]
  - ["/moved/x?q=1", 301, "< location: https://new.test/a%20b"]
  - ["/kept/x?q=1", 308, "< location: https://new.test/kept/x?q=1"]
  - [/found, 302, "< location: https://new.test"]
  - [/other, 307]
  - [/no-service, 301]
  report: ["5 warning spec.rules[0].http.paths[0].backend.service"]
redirect-groups:
  ingresses:
  - {PATH: "/old/([0-9]+)/(.*)", TYPE: ImplementationSpecific, use-regex: true, permanent-redirect: "https://new.test/$2/$1"}
  - {PATH: "/same(/.*)", TYPE: ImplementationSpecific, temporal-redirect: "$scheme://$host$1", temporal-redirect-code: 307}
  - {PATH: "/host/(.*)", TYPE: ImplementationSpecific, permanent-redirect: "https://$1.new.test/"}
  - {PATH: "/query/(.*)", TYPE: ImplementationSpecific, permanent-redirect: "https://new.test/?id=$1"}
  requests:
  - ["/old/7/a/b?q=1", 301, "< location: https://new.test/a/b/7"]
  - ["/same/x?q=1", 307, "< location: http://redirect-groups.test/x"]
  - [/host/a, 503]
  - [/query/a, 503]
  report: ["2 error permanent-redirect", "3 error permanent-redirect"]

backends:
  ingresses:
  - {upstream-vhost: $service_name.$namespace.internal, proxy-connect-timeout: 17, load-balance: ewma}
  - {PATH: /https, backend-protocol: HTTPS, TO: secure}
  - {PATH: /grpc, backend-protocol: GRPC}
  - {PATH: /grpcs, backend-protocol: GRPCS, TO: secure}
  - {PATH: /fcgi, backend-protocol: FCGI}
  - {PATH: /verify, backend-protocol: HTTPS, TO: secure, proxy-ssl-verify: "on"}
  - {PATH: /silent, proxy-read-timeout: 1, proxy-send-timeout: 1}
  - {PATH: /large-header, proxy-buffer-size: 32k, proxy-buffering: "on"}
  - {PATH: /external, TO: external, PORT: "name: web"}
  requests:
  - [/, "> host: a.app.internal", "> x-forwarded-host: backends.test"]
  - [/https, backend secure, HTTP/1.1]
  - [/grpc, backend a, HTTP/2.0]
  - [/grpcs, backend secure, HTTP/2.0]
  - [/fcgi, 503]
  - [/verify, 503]
  - [/silent, 504]
  - [/large-header, 200]
  - [/external, backend b]
  report: [4 error backend-protocol, 5 error proxy-ssl-secret, 5 error proxy-ssl-verify]
backend-tls:
  ingresses:
  - {backend-protocol: HTTPS, TO: verifiable, proxy-ssl-verify: "on", proxy-ssl-secret: app/ca, proxy-ssl-name: backend.test, proxy-ssl-server-name: "on"}
  - {TO: secure, canary: true, canary-by-header: X-Canary}
  - {PATH: /name, backend-protocol: HTTPS, TO: verifiable, proxy-ssl-verify: "on", proxy-ssl-secret: app/ca, proxy-ssl-name: other.test}
  - {PATH: /issuer, backend-protocol: HTTPS, TO: secure, proxy-ssl-verify: "on", proxy-ssl-secret: app/ca, proxy-ssl-name: example.com}
  - {PATH: /missing, backend-protocol: HTTPS, TO: verifiable, proxy-ssl-verify: "on", proxy-ssl-secret: app/none, proxy-ssl-name: backend.test}
  - {PATH: /client, backend-protocol: HTTPS, TO: verifiable, proxy-ssl-secret: app/cert}
  requests:
  - [/, backend verifiable, sni backend.test, certificates 0]
  - ["/ | x-canary: always", 503]
  - [/name, 503]
  - [/issuer, 503]
  - [/missing, 503]
  - [/client, certificates 1]
  report: [4 error]
service-upstream: # The Service has no endpoints. Envoy resolves a.localhost to loopback without a DNS query.
  ingresses: [{NAMESPACE: localhost, PORT: "name: web", service-upstream: true}, {NAMESPACE: localhost, PATH: /pods, PORT: "name: web"}]
  requests: [[/, backend b], [/pods, 503]]
retries: # 2, 4 and 0 retries
  ingresses: [{TO: down}, {PATH: /more, TO: down, proxy-next-upstream-tries: 5}, {PATH: /off, TO: down, proxy-next-upstream: "off"}]
  requests: [[/, 503], [/more, 503], [/off, 503]]
passthrough:
  ingresses: [{ssl-passthrough: true, backend-protocol: HTTPS, TO: secure, TLS: cert}]
  requests: [["/ | TLS", backend secure, "not > x-request-id"], [/, 308]]
passthrough-guarded:
  ingresses: [{ssl-passthrough: true, TO: secure, whitelist-source-range: 192.0.2.0/24}]
  requests: [["/ | TLS", no response], [/, 503]]
  report: [0 error ssl-passthrough]
passthrough-policy: # the target of a RoutePolicy with ipAllow
  ingresses: [{ssl-passthrough: true, TO: secure}]
  requests: [["/ | TLS", no response], [/, 403]]
  report: [0 error spec.rules, "0 warning spec.rules[0].http.paths[0]"] # With the default certificate that check assumes, the redirect loops.
passthrough-twice:
  ingresses: [{ssl-passthrough: true, TO: secure}, {ssl-passthrough: true, TYPE: Exact}]
  requests: [["/ | TLS", backend secure]]
  report: [1 warning spec.rules]
passthrough-closed:
  ingresses: [{ssl-passthrough: true, TO: secure, enable-modsecurity: true}]
  requests: [["/ | TLS", no response], [/, 503]]
  report: [0 error enable-modsecurity]
errors:
  ingresses:
  - {custom-http-errors: "304,404,503", default-backend: errors}
  - {PATH: /bare, custom-http-errors: "500,304"}
  - {PATH: /no-pods, custom-http-errors: 503, default-backend: errors, TO: virtual, PORT: "name: web"}
  requests:
  - ["/x | x-code: 404 | accept: text/html", 404, backend b, "> x-original-uri: /x", "> x-format: text/html", "> x-service-name: a"]
  - ["/x | x-code: 500", 500, backend a]
  - ["/bare | x-code: 500", 500, not backend]
  - [/no-pods, 503, backend b]
  report: [1 warning custom-http-errors]
affinity:
  ingresses:
  - {TO: pool, affinity: cookie, affinity-mode: persistent, session-cookie-name: route, session-cookie-max-age: 3600, session-cookie-expires: 7200,
     session-cookie-path: /shop, session-cookie-samesite: Lax, session-cookie-domain: affinity.test, session-cookie-secure: true}
  - {TO: pool, PATH: /hash, upstream-hash-by: $http_x_user}
  - {TO: pool, PATH: /query, upstream-hash-by: $arg_Room}

buffering:
  ingresses:
  - {proxy-request-buffering: "on"}
  - {PATH: /small, proxy-request-buffering: "on", proxy-body-size: 1k}
  - {PATH: /large, proxy-request-buffering: "on", proxy-body-size: 1g}
  - {PATH: /guarded, proxy-request-buffering: "on", proxy-body-size: 8m, auth-url: AUTH_URL}
  - {PATH: /streamed}
  requests:
  - ["/ | CHUNKED: 5", 200, "> content-length: 5"]
  - ["/small | CHUNKED: 1024", 200, "> content-length: 1024"]
  - ["/small | CHUNKED: 1025", not 200]
  - ["/small | LENGTH: 1025", 413]
  - ["/large | CHUNKED: 5", 200, "not > content-length"]
  - ["/guarded | CHUNKED: 3000000 | x-auth: 200", 200, "> content-length: 3000000"]
  - ["/guarded | CHUNKED: 5", 401]
  - ["/streamed | CHUNKED: 5", 200, "not > content-length"]
  report: [2 warning proxy-request-buffering]

body-policy: # RoutePolicies allow 100 bytes, 2 MiB for /larger, and 20 MiB for /huge.
  ingresses:
  - {}
  - {PATH: /written, proxy-body-size: 1k}
  - {PATH: /unlimited, proxy-body-size: 0}
  - {PATH: /buffered, proxy-request-buffering: "on"}
  - {PATH: /larger}
  - {PATH: /huge, proxy-request-buffering: "on"}
  requests:
  - ["/ | BODY: 100", 200]
  - ["/ | LENGTH: 101", 413]
  - ["/written | BODY: 1024", 200]
  - ["/written | LENGTH: 1025", 413]
  - ["/unlimited | LENGTH: 101", 413]
  - ["/buffered | CHUNKED: 100", 200, "> content-length: 100"]
  - ["/buffered | LENGTH: 101", 413]
  - ["/larger | BODY: 2000000", 200]
  - ["/larger | LENGTH: 2100000", 413]
  - ["/huge | CHUNKED: 2000000", 200, "not > content-length"]
  report: [5 warning]

regex-login: # Both have a RoutePolicy with a login, and the second also with a redirectPath.
  ingresses:
  - {PATH: "/app/(.*)", TYPE: ImplementationSpecific, rewrite-target: /$1}
  - {PATH: "/own/(.*)", TYPE: ImplementationSpecific, rewrite-target: /$1}
  requests: [[/oauth2/callback, 404], [/own/callback, 401]]
  report: [default warning spec.oidc.redirectPath]

early-removal: # A RoutePolicy counts by the password, which the filter for the pages must not see.
  ingresses: [{auth-type: basic, auth-secret: users, custom-http-errors: 404, default-backend: errors}]
  requests: [[/, 401]]
  report: ["0 warning spec.rules[0].http.paths[0]"]

body:
  ingresses: [{proxy-body-size: 1k}, {PATH: /any, proxy-body-size: 0}, {PATH: /large, proxy-body-size: 10G}, {PATH: /typo, proxy-body-size: 8MB}]
  requests:
  - ["/ | BODY: 1024", 200]
  - ["/ | LENGTH: 1025", 413]
  - ["/ | CHUNKED: 1025", not 200]
  - ["/any | BODY: 2000000", 200]
  - ["/large | BODY: 2000000", 200]
  - ["/typo | LENGTH: 2000000", 413]
  report: [3 warning proxy-body-size]
rate:
  ingresses: [{PATH: /second, limit-rps: 1}, {PATH: /minute, limit-rpm: 1, limit-burst-multiplier: 1}, {limit-rate: 100, limit-connections: 1}]
  requests: [[/second, 200], [/second, 200], [/second, 200], [/minute, 200], [/minute, 200], [/, 200, backend a]]
  report: [2 warning limit-connections]
unlimited:
  ingresses:
  - {limit-rpm: 1, limit-burst-multiplier: 1, limit-allowlist: "192.0.2.1, 127.0.0.0/8"}
  - {PATH: /old, limit-rpm: 1, limit-burst-multiplier: 1, limit-whitelist: "127.0.0.1,office"}
  requests: [[/, 200], [/, 200], [/, 200], [/, 200], [/old, 200], [/old, 200], [/old, 200], [/old, 200]]
  report: [1 warning limit-whitelist]
cors:
  ingresses:
  - {enable-cors: true, auth-url: AUTH_URL}
  - {PATH: /own, enable-cors: true, cors-allow-origin: "https://a.test, https://*.b.test", cors-allow-methods: PUT, cors-allow-headers: X-A,
     cors-expose-headers: X-B, cors-max-age: 60, cors-allow-credentials: true}
  requests:
  - ["/ | METHOD: OPTIONS | origin: https://x.test | access-control-request-method: PUT", 200, "< access-control-max-age: 1728000",
     "< access-control-allow-origin: https://x.test", "not < access-control-allow-credentials", not backend]
  - ["/own | METHOD: OPTIONS | origin: https://a.test | access-control-request-method: PUT", "< access-control-max-age: 60",
     "< access-control-allow-methods: PUT", "< access-control-allow-headers: X-A"]
  - ["/own | origin: https://x.b.test", "< access-control-allow-credentials: true", "< access-control-expose-headers: X-B"]
  - ["/own | origin: https://x.y.b.test", 200, "not < access-control"]

addresses:
  ingresses:
  - {}
  - {PATH: /in, whitelist-source-range: "192.0.2.0/24, 127.0.0.1"}
  - {PATH: /admin/ui, allowlist-source-range: 192.0.2.0/24}
  - {PATH: /denied, whitelist-source-range: 127.0.0.0/8, denylist-source-range: 127.0.0.1/32}
  - {PATH: /typo, denylist-source-range: "192.0.2.1, 10.0.0/8"}
  - {PATH: /any, whitelist-source-range: 127.0.0.1, auth-url: AUTH_URL, satisfy: any}
  - {PATH: "/a:b", whitelist-source-range: 192.0.2.0/24}
  - {PATH: /entry, whitelist-source-range: "127.0.0.1, 10.0.0/8"}
  - {PATH: /others, whitelist-source-range: "192.0.2.1, 127.0.0/8"}
  - {PATH: /only, whitelist-source-range: 127.0.0/8}
  requests:
  - [/in, 200]
  - [/in/a%2Fb//c, 200]
  - ["/admin/ui | x-forwarded-for: 192.0.2.1", 403]
  - [//admin//ui, not backend]
  - [/admin%2Fui%2fx, not backend]
  - [/%61dmin/ui, not backend]
  - [/x/../admin/ui, not backend]
  - [/a%3Ab, not backend]
  - [/denied, 403]
  - [/typo, 503]
  - [//typo, not backend]
  - [/any, 200]
  - [/entry, 200]
  - [/others, 403]
  - [/only, 503]
  report: [4 error denylist-source-range, 7 warning whitelist-source-range, 8 warning whitelist-source-range, 9 error whitelist-source-range]
satisfy-any:
  ingresses:
  - {PATH: /office, satisfy: any, whitelist-source-range: 127.0.0.1, auth-type: basic, auth-secret: apr1}
  - {PATH: /home, satisfy: any, whitelist-source-range: 192.0.2.0/24, auth-type: basic, auth-secret: users}
  - {PATH: /external, satisfy: any, whitelist-source-range: 192.0.2.0/24, auth-url: AUTH_URL}
  - {PATH: /list, satisfy: any, whitelist-source-range: 192.0.2.0/24}
  - {PATH: /denied, satisfy: any, whitelist-source-range: 127.0.0.0/8, denylist-source-range: 127.0.0.1, auth-url: AUTH_URL}
  - {PATH: /all, whitelist-source-range: 127.0.0.1, auth-url: AUTH_URL}
  requests:
  - [/office, 200]
  - ["/home | x-forwarded-for: 192.0.2.1", 401]
  - ["/home | authorization: Basic YW5uYTpzZWNyZXQ=", 200]
  - [/external, 401]
  - [/list, 403]
  - [/denied, 403]
  - [/all, 401]
  report: [4 warning satisfy]
basic-auth:
  ingresses:
  - {}
  - {PATH: /in, auth-type: basic, auth-secret: app/users, auth-realm: Staff}
  - {PATH: /apr1, auth-type: basic, auth-secret: apr1}
  - {PATH: /missing, auth-type: basic, auth-secret: missing}
  - {PATH: /foreign, auth-type: basic, auth-secret: other/users}
  - {PATH: /digest, auth-type: digest, auth-secret: users}
  requests:
  - [/in, 401, '< www-authenticate: Basic realm="Staff"']
  - ["/in | authorization: Basic YW5uYTpzZWNyZXQ=", 200, "not > authorization"]
  - ["/in | authorization: Basic YW5uYTp3cm9uZw==", 401]
  - [/apr1, 401]
  - ["/apr1 | authorization: Basic YW5uYTpzZWNyZXQ=", 200, "not > authorization"]
  - ["/apr1 | authorization: Basic YW5uYTp3cm9uZw==", 401]
  - [/missing, 503]
  - [/foreign, 503]
  - [/digest, 503]
  report: [3 error auth-secret, 4 error auth-secret, 5 error auth-type]
shared-secrets: # The namespace "shared" is listed in the settings.
  ingresses: [{TLS: cert, auth-type: basic, auth-secret: shared/staff, auth-tls-secret: shared/ca}]
  requests: [["/ | TLS: trusted", 401], ["/ | TLS: trusted | authorization: Basic YW5uYTpzZWNyZXQ=", 200], ["/ | TLS: untrusted", no response]]
unlisted-namespace:
  ingresses: [{TLS: cert, auth-tls-secret: other/users}]
  requests: [["/ | TLS: trusted", 503]]
  report: [0 error]
client-certificate-without-tls:
  ingresses: [{auth-tls-secret: app/ca}]
  requests: [[/, 403]]
  report: [0 error spec.tls]
external-auth:
  ingresses:
  - {auth-url: AUTH_URL, auth-response-headers: "X-User, X-Group"}
  - {PATH: /ui, auth-url: AUTH_URL, auth-signin: "https://$host/start"}
  - {PATH: /variable, auth-url: "AUTH_URL?a=$arg_a"}
  - {PATH: /snippet, auth-url: AUTH_URL, auth-snippet: "proxy_set_header X-Role admin;"}
  requests:
  - [/, 401]
  - ["/x | x-auth: 202 | x-user: root | x-group: root", backend a, "> x-user: anna at http://external-auth.test/x", "not > x-group"]
  - ["/ | x-auth: 403", 403]
  - ["/ | x-auth: 404", 500]
  - [/ui, 302, "< location: https://external-auth.test/start?rd=http%3A%2F%2Fexternal-auth.test%2Fui"]
  - ["/variable | x-auth: 200", 503]
  - ["/snippet | x-auth: 200", 503]
  report: [2 error auth-url, 3 error auth-snippet]
auth-portal:
  ingresses:
  - {auth-url: AUTH_URL, auth-signin: "https://id.test?rm=$request_method", auth-snippet: "proxy_set_header X-Forwarded-Host $http_host;"}
  requests:
  - ["/ | METHOD: PUT", 302, "< location: https://id.test?rm=PUT&rd=http%3A%2F%2Fauth-portal.test%2F"]
  - ["/ | x-auth: 200", backend a]
guard-mistakes:
  ingresses:
  - {PATH: "/(a|b)", TYPE: ImplementationSpecific, whitelist-source-range: 192.0.2.0/24}
  - {PATH: /type, auth-secret: users}
  - {PATH: /foreign, auth-type: basic, auth-secret: other/users}
  requests: [[/type, 503], [/foreign, 503]]
  report: ["0 warning spec.rules[0].http.paths[0].path", 1 error auth-type, 2 error auth-secret]
global-auth:
  ingresses: [{enable-global-auth: false}, {PATH: /in, enable-global-auth: true}]
  requests: [[/, 200], [/in, 503]]
  report: [1 error enable-global-auth]
client-certificate:
  ingresses:
  - {TLS: cert, PATH: /neighbor, ssl-redirect: false}
  - {TLS: cert, auth-tls-secret: app/ca, auth-tls-verify-client: "on"}
  requests:
  - ["/ | TLS: trusted | ssl-client-cert: x", "> ssl-client-verify: SUCCESS", "> ssl-client-subject-dn: CN=anna", "not > ssl-client-cert"]
  - ["/ | TLS: untrusted", no response]
  - ["/neighbor | TLS", no response]
  - ["/neighbor | TLS: trusted", 200]
  - [/neighbor, 403]
  - [/, 308]
optional-certificate:
  ingresses: [{TLS: cert, auth-tls-secret: app/ca, auth-tls-verify-client: optional, auth-tls-pass-certificate-to-upstream: true}]
  requests:
  - ["/ | TLS | ssl-client-verify: SUCCESS | ssl-client-subject-dn: CN=root", "> ssl-client-verify: NONE", "not > ssl-client-subject-dn"]
  - ["/ | TLS: trusted", "> ssl-client-verify: SUCCESS"]
  - ["/ | TLS: untrusted", no response]
  - ["/ | TLS: trusted | host: client-certificate.test", not backend]
certificate-auth:
  ingresses:
  - {TLS: cert, auth-tls-secret: app/ca, auth-tls-verify-client: optional, auth-tls-pass-certificate-to-upstream: true,
     auth-url: AUTH_URL, auth-response-headers: X-Certificate}
  requests:
  - ["/ | TLS: trusted | x-auth: 200 | ssl-client-subject-dn: CN=root", "> x-certificate: SUCCESS;CN=anna;true;-----BEGIN"]
  - ["/ | TLS | x-auth: 200 | ssl-client-subject-dn: CN=root | ssl-client-issuer-dn: x | ssl-client-cert: x", "> x-certificate: NONE;;false;"]
any-certificate:
  ingresses: [{TLS: cert, auth-tls-secret: app/ca, auth-tls-verify-client: optional_no_ca}]
  requests: [["/ | TLS: untrusted", "> ssl-client-verify: FAILED:unable to verify the certificate"]]
common-name:
  ingresses:
  - {TLS: cert, auth-tls-secret: app/ca, auth-tls-match-cn: CN=(anna|root)}
  - {PATH: /same, auth-tls-secret: app/ca, auth-tls-match-cn: CN=(anna|root)}
  - {PATH: /neighbor}
  requests:
  - ["/ | TLS: trusted", 200]
  - ["/same | TLS: trusted", 200]
  - ["/neighbor | TLS: trusted", 200]
  - ["/ | TLS: ben | ssl-client-subject-dn: CN=anna", 403]
  - ["/neighbor | TLS: ben", 403]
unverified-common-name:
  ingresses: [{TLS: cert, auth-tls-secret: app/ca, auth-tls-verify-client: optional_no_ca, auth-tls-match-cn: CN=mallory}, {PATH: /neighbor}]
  requests: [["/ | TLS: untrusted", 503], ["/neighbor | TLS: untrusted", 503]]
  report: [0 error auth-tls-match-cn, 1 error spec.rules]

canary:
  ingresses:
  - {auth-url: AUTH_URL}
  - {TO: b, canary: true, canary-by-header: X-Canary, canary-by-cookie: beta}
  requests:
  - ["/ | x-auth: 200", backend a]
  - ["/ | x-auth: 200 | x-canary: always", backend b]
  - ["/ | x-auth: 200 | x-canary: other | cookie: a=1; beta=always", backend b]
  - ["/ | x-auth: 200 | x-canary: never | cookie: beta=always", backend a]
  - ["/ | x-auth: 200 | cookie: nobeta=always", backend a]
  - ["/ | x-canary: always", 401]
canary-header:
  ingresses:
  - {}
  - {TO: b, canary: true, canary-by-header: X-Team, canary-by-header-value: qa}
  - {PATH: /pattern}
  - {PATH: /pattern, TO: b, canary: true, canary-by-header: X-Team, canary-by-header-pattern: ^q}
  - {PATH: /alone, TO: b, canary: true, canary-weight: 100}
  requests:
  - ["/ | x-team: qa", backend b]
  - ["/ | x-team: always", backend a]
  - ["/pattern | x-team: qb", backend b]
  - ["/pattern | x-team: aq", backend a]
  - [/alone, backend a]
  report: [4 warning spec.rules]
canary-policy: # a RoutePolicy targets the canary
  ingresses: [{}, {TO: b, canary: true}]
  report: ["policy warning spec.targetRefs[0].name"]
canary-weight:
  ingresses:
  - {}
  - {TO: b, canary: true, canary-weight: 500, canary-weight-total: 1000}
  - {PATH: /all}
  - {PATH: /all, TO: b, PORT: "name: web", canary: true, canary-weight: 100, canary-by-cookie: beta}
  requests: [[/all, backend b], ["/all | cookie: beta=never", backend a]]
canary-without-pods:
  ingresses: [{}, {TO: virtual, PORT: "name: web", canary: true, canary-weight: 100}]
  requests: [[/, 200, backend a]]
default-backend:
  ingresses:
  - {default-backend: b}
  - {PATH: /no-pods, default-backend: b, TO: virtual, PORT: "name: web"}
  - {PATH: /tls, default-backend: b, TO: virtual, PORT: "name: web", backend-protocol: HTTPS}
  requests: [[/, backend a], [/no-pods, 200, backend b], [/tls, 503]]
  report: [2 warning default-backend]
canary-without-service:
  ingresses: [{}, {TO: missing, PORT: "name: web", canary: true, canary-by-header: X-Canary}]
  requests: [[/, backend a], ["/ | x-canary: always", backend a]]
  report: ["1 warning spec.rules[0].http.paths[0].backend.service"]

configuration-snippet:
  ingresses:
  - configuration-snippet: |
      # headers
      more_set_headers "X-Frame-Options: DENY" 'X-Share: 100%';
      add_header Cache-Control "no-store; private" always;
      proxy_hide_header X-Internal;
      proxy_set_header X-Client ${remote_addr};
      proxy_set_header X-Role $http_x_absent;
      rewrite ^/old/(.*)$ /new/$1 permanent;
      if ($request_method !~ ^(GET|HEAD)$) { return 405; }
  - {PATH: /key, configuration-snippet: 'if ($http_x_key != "open") { return 403; }'}
  - {PATH: /office, configuration-snippet: "allow 192.0.2.0/24; deny all;"}
  - {PATH: /local, configuration-snippet: "deny 192.0.2.1; allow 127.0.0.1; deny all;"}
  - {PATH: /lua, configuration-snippet: "access_by_lua_file check.lua;"}
  - {PATH: /syntax, configuration-snippet: "deny all"}
  - {PATH: /nobody, configuration-snippet: "deny all;"}
  requests:
  - ["/ | x-role: admin", "< x-frame-options: DENY", "< x-share: 100%", "< cache-control: no-store; private", "not < x-internal",
     "> x-client: 127.0.0.1", "not > x-role"]
  - ["/old/x?q=1", 301, "< location: http://configuration-snippet.test/new/x?q=1"]
  - ["/ | METHOD: DELETE", 405]
  - [/key, 403]
  - ["/key | x-key: opened", 403]
  - ["/key | x-key: open", 200]
  - [/office, 403]
  - [/local, 200]
  - [/lua, 503]
  - [/syntax, 503]
  - [//syntax, not backend]
  - [/nobody, 403]
  report: [4 error configuration-snippet, 5 error configuration-snippet]
server-snippet:
  ingresses:
  - PATH: /app
    server-snippet: |
      location /api/metrics { deny all; }
      location ~* "\.php$" { deny all; return 404; }
      location = /robots.txt { return 200 "Disallow: /\n"; }
  - {PATH: /api}
  requests:
  - [/api/metrics, 403]
  - [/api//metrics, 403]
  - ["/api/x.PHP?q=1", 404]
  - [/api/x%2Ephp, 404]
  - ["/app?file=x.php", 200]
  - [/robots.txt, 200, "Disallow: /"]
harmless-snippet:
  ingresses:
  - server-snippet: |
      server_tokens off;
      location /ops { deny all; access_log off; }
      location /files { sendfile on; }
      location = /a { default_type application/json; auth_basic off; return 200 "{}"; }
      location = /b { return 200 "b"; add_header Content-Type text/html always; default_type text/css; }
  - {PATH: /peer, configuration-snippet: "proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;"}
  - {PATH: /fixed, configuration-snippet: "default_type text/css; return 200 c;"}
  requests:
  - [/, 200, backend a, "not < content-type: application/json"]
  - ["/peer | x-forwarded-for: 192.0.2.1", 200, "> x-forwarded-for: 127.0.0.1"]
  - [/ops/x, 403]
  - [/files/x, 404, not backend]
  - [/a, 200, "< content-type: application/json", "{}"]
  - [/b, 200, "< content-type: text/html"]
  - [/fixed, 200, "< content-type: text/css"]
  report: [0 warning server-snippet]
unsupported-server-snippet:
  ingresses: [{PATH: /app, server-snippet: "location /admin { auth_basic on; }"}, {}]
  requests: [[/app, 503], [/admin, 503]]
  report: [0 error server-snippet, 1 error spec.rules]
unsupported:
  ingresses: [{set-real-ip-from: 10.0.0.0/8}, {PATH: /waf, enable-modsecurity: true}]
  requests: [[/, 200], [/waf, 503], [//waf, 503]]
  report: [0 warning set-real-ip-from, 1 error enable-modsecurity]
omitted: # The installation has no accessLog.routeLevels.
  ingresses: [{app-root: /app$cookie_a, enable-access-log: false}]
  requests: [[/, 200]]
  report: [0 warning app-root, 0 warning enable-access-log]
modsecurity:
  ingresses:
  - {enable-modsecurity: true, enable-owasp-core-rules: true, modsecurity-snippet: SecRuleEngine DetectionOnly}
  - {PATH: /on, modsecurity-snippet: "SecRuleEngine DetectionOnly\nInclude /rules.conf"}
  - {PATH: /off, enable-modsecurity: false}
  requests: [[/, 200], [/on, 503]]
  report: [0 warning modsecurity-snippet, 1 error modsecurity-snippet, 2 warning enable-modsecurity]
