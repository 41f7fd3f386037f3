# Run Lua on one host
#
# The script runs for the HTTPRoutes of `blog.example.com`, after their guards, and sets a request header. It needs no annotation, and covers the routes of all teams.
# The rule compares each route's own hostname, or its listener's if the route has none. It therefore skips a route for `*.example.com` or for all hosts, even if that route serves requests for this host.
# On an Envoy before 1.40, the selected routes respond with 503.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: host-script, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {always: [HTTPRoute.gateway.networking.k8s.io]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.host_script

      import rego.v2

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.object.routes[i].hostname == "blog.example.com"
      }

      filter := {"name": "host-script", "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua",
        "defaultSourceCode": {"inlineString": script},
        "clearRouteCache": false, # Otherwise, a changed header makes Envoy choose the route again.
      }}

      script := `
      function envoy_on_request(h)
        h:headers():replace("x-site", "blog")
      end`
