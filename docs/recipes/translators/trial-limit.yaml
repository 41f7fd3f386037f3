# Try a rate limit
#
# With `trial-limit.example.com/per-minute: "60"`, each Envoy counts the requests of each rule against that limit, but rejects none. All clients share the limit.
# A request above it reaches the backend with the header `x-over-limit: true`, and raises Envoy's counter `trial.http_local_rate_limit.rate_limited`, which all routes share.
# A client can send that header too. To enforce the limit, replace the annotation with a RoutePolicy's `localRateLimit`.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: trial-limit, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {annotations: [trial-limit.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.trial_limit

      import rego.v2

      limit := to_number(input.related[_].metadata.annotations["trial-limit.example.com/per-minute"])

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.object.routes[i]
      }

      filter := {"name": "trial-limit", "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit",
        "statPrefix": "trial",
        "tokenBucket": {"maxTokens": limit, "tokensPerFill": limit, "fillInterval": "60s"},
        "filterEnabled": {"defaultValue": {"numerator": 100}},
        "filterEnforced": {"defaultValue": {"numerator": 0}},
        "requestHeadersToAddWhenNotEnforced": [{"header": {"key": "x-over-limit", "value": "true"}}],
      }}
