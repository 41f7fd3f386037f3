# The client's country for backends
#
# Backends get the country code of the [client address](docs/reference/client-address.md) in `x-country`. A client's own `x-country` is removed first, so an unknown address has no header. To reject requests, use [the recipe for countries](docs/guides/translator-recipes.md#allow-only-some-countries).
#
# Mount a MaxMind database in every pod with the chart's `volumes` and `volumeMounts` **before** you apply the recipe. Envoy rejects the listeners without the file, so `check` needs it at the same path.
# Envoy [rates its MaxMind extension](docs/reference/security.md#filter-maturity) as safe only for trusted clients.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: country-header, namespace: chancery}
spec:
  priority: -1
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/httpFilters]
  source:
    rego: |
      package chancery.translate.country_header

      import rego.v2

      mutate contains {"op": "insert", "path": path, "value": [removal, lookup]} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/httpFilters/0", [i, j])
      }

      removal := {"name": "country.remove", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation",
        "mutations": {"requestMutations": [{"remove": "x-country"}, {"remove": "x_country"}]},
      }}

      lookup := {"name": "country.lookup", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.geoip.v3.Geoip",
        "provider": {"name": "envoy.geoip_providers.maxmind", "typedConfig": {
          "@type": "type.googleapis.com/envoy.extensions.geoip_providers.maxmind.v3.MaxMindConfig",
          "cityDbPath": "/geoip/GeoLite2-City.mmdb",
          "commonProviderConfig": {"geoHeadersToAdd": {"country": "x-country"}},
        }},
      }}
