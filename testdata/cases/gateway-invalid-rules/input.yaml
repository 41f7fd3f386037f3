# A rule with an invalid value responds with 500, and its requests do not reach the rule for a wider path.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /negative-timeout}}], timeouts: {request: -1s}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /huge-timeout}}], timeouts: {request: 100001h}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /low-code}}], retry: {codes: [399]}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /high-code}}], retry: {codes: [600]}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /negative-attempts}}], retry: {attempts: -1}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /many-attempts}}], retry: {attempts: 1001}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /redirect-status}}], filters: [{type: RequestRedirect, requestRedirect: {statusCode: 304}}]}
  - {matches: [{path: {value: /full-path}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: "/a\nb"}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /prefix}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: "/a\nb"}}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /cors}}], filters: [{type: CORS, cors: {allowOrigins: ["*"], allowHeaders: ["a\nb"]}}], backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /cookie-space}}], sessionPersistence: {cookie: {path: "/a b"}}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /cookie-non-ascii}}], sessionPersistence: {cookie: {path: /é}}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /cookie-semicolon}}], sessionPersistence: {cookie: {path: /a;b}}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /session-name}}], sessionPersistence: {sessionName: "a b"}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /cookie-name}}], sessionPersistence: {cookie: {name: "a b"}}, backendRefs: [{name: web, port: 80}]}
  - {matches: [{path: {value: /short-cookie}}], sessionPersistence: {absoluteTimeout: 500ms, cookieConfig: {lifetimeType: Permanent}}, backendRefs: [{name: web, port: 80}]}
  - {backendRefs: [{name: web, port: 80}]}
