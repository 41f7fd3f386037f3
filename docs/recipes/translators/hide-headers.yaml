# Hide response headers everywhere
#
# This covers the routes of every API. For one Gateway or route, use a RoutePolicy's [`responseHeaders`](docs/reference/requests-and-responses.md#change-headers).
#
# **Drains:** nothing. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: hide-headers, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.route.v3.RouteConfiguration
      fields: [/responseHeadersToRemove]
  source:
    rego: |
      package chancery.translate.hide_headers

      import rego.v2

      mutate contains {"op": "insert", "path": "/responseHeadersToRemove/-", "value": ["x-powered-by", "x-aspnet-version"]}
