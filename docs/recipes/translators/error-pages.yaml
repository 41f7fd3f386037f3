# Error pages from a Service
#
# With `error-pages.example.com/service: "pages"`, a response with the status 502, 503 or 504 gets its body from that Service in the route's namespace, at a path such as `/503.html`. The status stays, and the Service receives none of the client's headers.
# The response does not change if the Service has no such page, if the request is a HEAD, or if `Content-Length` is above 100 kB.
# The script buffers a response without `Content-Length`, which becomes a 500 if it exceeds Envoy's buffer of 1 MiB. For a fixed text, use a RoutePolicy's [`errorPages`](docs/reference/requests-and-responses.md).
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: error-pages, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {annotations: [error-pages.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features, /clusters]
  source:
    rego: |
      package chancery.translate.error_pages

      import rego.v2

      service := input.related[_].metadata.annotations["error-pages.example.com/service"]

      mutate contains {"op": "set", "path": "/clusters/-", "value": {"name": "pages", "backend": {"service": service, "endpoints": true}}}

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        service
        input.object.routes[i]
      }

      # Chancery replaces the value "pages" with the cluster's real name.
      filter := {
        "name": "error-pages",
        "responseOnly": true,
        "config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua", "defaultSourceCode": {"inlineString": script}},
        "routeConfig": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute", "filterContext": {"cluster": "pages"}},
      }

      script := `
      function envoy_on_request(h)
        if h:headers():get(":method") == "HEAD" then h:streamInfo():dynamicMetadata():set("error-pages", "head", true) end
      end

      function envoy_on_response(h)
        local status = h:headers():get(":status")
        if status ~= "502" and status ~= "503" and status ~= "504" then return end
        if h:streamInfo():dynamicMetadata():get("error-pages") then return end -- a response to HEAD has no body
        if tonumber(h:headers():get("content-length") or "0") > 100000 then return end -- it may not fit into the buffer
        h:body() -- waits for the end of the response
        local request = {[":method"] = "GET", [":path"] = "/" .. status .. ".html", [":authority"] = "errors"}
        local page, text = h:httpCall(h:filterContext():get("cluster"), request, nil, 2000)
        if page[":status"] ~= "200" then return end
        local length = h:body(true):setBytes(text or "")
        h:headers():replace("content-length", length)
        h:headers():replace("content-type", page["content-type"] or "text/html")
        h:headers():remove("content-encoding")
      end`
