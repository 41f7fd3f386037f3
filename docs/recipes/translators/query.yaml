# Set or remove a query parameter
#
# With `query.example.com/edit: "lang=en, debug-"`, the backend gets `lang=en` in place of the client's values of `lang`, and no parameter `debug`. The other parameters keep their order and their escapes.
# A name or value in the annotation can have letters, digits and `_.~-`. Any other entry closes the route.
# **The edit comes after routing and guards, so a request skips the guards of a rule that matches the new query.**
#
# The recipe uses Lua, because `queryParameterMutations` of Envoy's header mutation filter decodes the other parameters. It forwards `%20` as a space, for example.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: query, namespace: chancery}
spec:
  attach: {annotations: [query.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.query

      import rego.v2

      annotation := input.related[_].metadata.annotations["query.example.com/edit"]

      entries := [trim_space(entry) | some entry in split(annotation, ",")]

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        count(entries) > 0
        every entry in entries { regex.match(`^[\w.~-]+(=[\w.~-]*|-)$`, entry) }
        input.object.routes[i]
      }

      filter := {
        "name": "query",
        "config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua", "defaultSourceCode": {"inlineString": script}, "clearRouteCache": false},
        "routeConfig": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute", "filterContext": {"entries": entries}},
      }

      script := `
      local function unescape(text)
        return (text:gsub("%%(%x%x)", function(hex) return string.char(tonumber(hex, 16)) end))
      end

      function envoy_on_request(h)
        local path, query = h:headers():get(":path"):match("^([^?]*)%??(.*)")
        local entries, isEdited, result = h:filterContext():get("entries"), {}, {}
        for _, entry in ipairs(entries) do
          isEdited[entry:match("^(.-)=") or entry:sub(1, -2)] = true
        end
        for parameter in query:gmatch("[^&]+") do
          if not isEdited[unescape(parameter:match("^[^=]*"))] then table.insert(result, parameter) end
        end
        for _, entry in ipairs(entries) do
          if entry:find("=") then table.insert(result, entry) end
        end
        if #result > 0 then path = path .. "?" .. table.concat(result, "&") end
        h:headers():replace(":path", path)
      end`
