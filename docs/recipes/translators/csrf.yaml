# Reject cross-site requests (CSRF)
#
# With `csrf.example.com/enabled: "true"`, a POST, PUT, PATCH or DELETE gets 403 unless its `Origin` or `Referer` has the request's host. Any other value closes the route, so remove the annotation to turn the check off.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: csrf, namespace: chancery}
spec:
  attach: {annotations: [csrf.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.csrf

      import rego.v2

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.related[_].metadata.annotations["csrf.example.com/enabled"] == "true"
        input.object.routes[i]
      }

      filter := {"name": "csrf", "guard": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.csrf.v3.CsrfPolicy",
        "filterEnabled": {"defaultValue": {"numerator": 100}},
      }}
