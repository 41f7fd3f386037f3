# No traces for health checks
#
# With [tracing](docs/reference/defaults.md#settings-for-all-listeners), Envoy records no spans for the rules with the exact path `/healthz`. An older Envoy ignores the recipe.
# **This rule reads all routes, so it [slows every edit](docs/performance.md#figures) in a large cluster.**
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: untraced-paths, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.route.v3.RouteConfiguration
      fields: [/virtualHosts/*/routes/*/tracing]
  source:
    rego: |
      package chancery.translate.untraced_paths

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": {"numerator": 0}} if {
        input.object.virtualHosts[i].routes[j].match.path == "/healthz"
        path := sprintf("/virtualHosts/%d/routes/%d/tracing/overallSampling", [i, j])
      }
