# SameSite=None for a login's cookies
#
# The cookies of a RoutePolicy's `oidc` have `SameSite=Lax`, so a browser omits them in a frame of another site. With `login-cookies.example.com/same-site: "None"`, they get `SameSite=None`. The backend's own cookies do not change.
# **Another site can then send requests with the user's session**, so [reject cross-site requests](docs/guides/translator-recipes.md#reject-cross-site-requests-csrf) on the same route. A browser that blocks third-party cookies still omits them.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** yes.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: login-cookies, namespace: chancery}
spec:
  failurePolicy: skip
  attach: {annotations: [login-cookies.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.login_cookies

      import rego.v2

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        input.related[_].metadata.annotations["login-cookies.example.com/same-site"] == "None"
        input.object.routes[i]
      }

      filter := {"name": "login-cookies", "position": "beforeAuth", "responseOnly": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua",
        "defaultSourceCode": {"inlineString": script},
      }}

      script := `
      local ofLogin = {AccessToken = true, IdToken = true, RefreshToken = true,
        OauthHMAC = true, OauthExpires = true, OauthNonce = true, CodeVerifier = true}

      function envoy_on_response(h)
        local headers, cookies = h:headers(), {}
        for i = 1, headers:getNumValues("set-cookie") do -- get would join the cookies with commas
          cookies[i] = headers:getAtIndex("set-cookie", i - 1)
        end
        headers:remove("set-cookie")
        for _, cookie in ipairs(cookies) do
          if ofLogin[cookie:match("^(%a+)%-") or ""] then cookie = cookie:gsub("SameSite=Lax", "SameSite=None") end
          headers:add("set-cookie", cookie)
        end
      end`
