# Two translators add a filter to one route. Each filter names its own translator.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: guarded, namespace: shop, annotations: {csrf.example.com/enabled: "true"}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules:
  - {matches: [{path: {value: /guarded}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: csrf, namespace: default}
spec:
  attach: {annotations: [csrf.example.com/]}
  grant:
    namespaces: ["*"]
    writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]
  source:
    rego: |
      package chancery.translate.csrf

      enabled := input.related[_].metadata.annotations["csrf.example.com/enabled"]

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        enabled == "true"
        input.object.routes[i]
      }

      filter := {"name": "csrf", "guard": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.csrf.v3.CsrfPolicy",
        "filterEnabled": {"defaultValue": {"numerator": 100}},
      }}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: second, namespace: default}
spec:
  attach: {annotations: [csrf.example.com/]}
  grant:
    namespaces: ["*"]
    writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]
  source:
    rego: |
      package chancery.translate.second

      enabled := input.related[_].metadata.annotations["csrf.example.com/enabled"]

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        enabled == "true"
        input.object.routes[i]
      }

      filter := {"name": "second", "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.csrf.v3.CsrfPolicy",
        "filterEnabled": {"defaultValue": {"numerator": 50}},
      }}
