# Inject faults
#
# With `faults.example.com/status: "502"`, a request with the header `x-fail` gets that status, so that a team can test its clients.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: faults, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {annotations: [faults.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.faults

      import rego.v2

      status := to_number(input.related[_].metadata.annotations["faults.example.com/status"])

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.object.routes[i]
      }

      filter := {"name": "faults", "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault",
        "headers": [{"name": "x-fail", "presentMatch": true}],
        "abort": {"httpStatus": status, "percentage": {"numerator": 100}},
      }}
