# Allow only some countries
#
# With `countries.example.com/allow: "SE, NO"`, clients from other countries and from unknown addresses get 403. The country is that of the [client address](docs/reference/client-address.md).
#
# Mount a MaxMind database in every pod, and in CI, at the path below. Without the file, the annotated routes respond with 503.
# Envoy [rates its MaxMind extension](docs/reference/security.md#filter-maturity) as safe only for trusted clients.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: countries, namespace: chancery}
spec:
  attach: {annotations: [countries.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.countries

      import rego.v2

      allowed := {trim_space(code) | some code in split(annotation, ",")}

      annotation := input.related[_].metadata.annotations["countries.example.com/allow"]

      deny contains sprintf("%q is not a country code such as SE", [code]) if {
        some code in allowed
        not regex.match(`^[A-Z]{2}$`, code)
      }

      mutate contains {"op": "insert", "path": sprintf("/routes/%d/route/features/-", [i]), "value": filters} if {
        count(allowed) > 0
        input.object.routes[i]
      }

      filters := [
        # identityHeaders removes a value that the client has sent.
        {"custom": {"name": "geoip", "position": "beforeAuth", "config": lookup, "identityHeaders": ["x-client-country"]}},
        {"custom": {"name": "countries", "position": "beforeAuth", "config": check, "guard": true}},
      ]

      lookup := {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.geoip.v3.Geoip",
        "provider": {"name": "envoy.geoip_providers.maxmind", "typedConfig": {
          "@type": "type.googleapis.com/envoy.extensions.geoip_providers.maxmind.v3.MaxMindConfig",
          "cityDbPath": "/geoip/GeoLite2-City.mmdb",
          "commonProviderConfig": {"geoFieldKeys": {"country": "x-client-country"}},
        }},
      }

      check := {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC",
        "rules": {"action": "ALLOW", "policies": {"countries": {
          "permissions": [{"any": true}],
          "principals": [{"header": {"name": "x-client-country", "stringMatch": {"exact": code}}} | some code in allowed],
        }}},
      }
