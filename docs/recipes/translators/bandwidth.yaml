# Limit bandwidth
#
# With `bandwidth.example.com/kib-per-second: "100"`, each Envoy sends the responses of each rule at that rate, which all clients share.
# The limit is not for the whole route: with two rules, a route can send at least twice as much.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: bandwidth, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {annotations: [bandwidth.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.bandwidth

      import rego.v2

      rate := to_number(input.related[_].metadata.annotations["bandwidth.example.com/kib-per-second"])

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.object.routes[i]
      }

      filter := {"name": "bandwidth", "responseOnly": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.bandwidth_limit.v3.BandwidthLimit",
        "statPrefix": "routes",
        "enableMode": "RESPONSE",
        "limitKbps": rate,
      }}
