-- take removes a cookie from the request, and returns its value.
local function take(headers, name)
  local kept, found = {}, nil
  for cookie in (headers:get("cookie") or ""):gmatch("[^;%s][^;]*") do
    if cookie:sub(1, #name + 1) == name .. "=" then
      found = cookie:sub(#name + 2)
    else
      table.insert(kept, cookie)
    end
  end
  if found and #kept > 0 then
    headers:replace("cookie", table.concat(kept, "; "))
  elseif found then
    headers:remove("cookie")
  end
  return found
end

local function has(headers, name)
  return (";" .. (headers:get("cookie") or ""):gsub("%s", "")):find(";" .. name .. "=", 1, true) ~= nil
end

function envoy_on_request(handle)
  local config, headers = handle:filterContext(), handle:headers()
  local suffix, metadata = config:get("suffix"), handle:streamInfo():dynamicMetadata()
  local access_token = config:get("access_token")

  local skip_list = config:get("skip_list")
  if skip_list ~= "" and (headers:get("x-chancery-skip") or ""):find(skip_list, 1, true) then
    -- The client skips the login, so its cookies are not verified.
    take(headers, "AccessToken" .. suffix)
    take(headers, "IdToken" .. suffix)
    return
  end

  if config:get("bearer") and (headers:get("authorization") or ""):lower():find("^bearer ") then
    -- The oauth2 filter has not checked the cookies of this request.
    take(headers, "AccessToken" .. suffix)
    take(headers, "IdToken" .. suffix)
    return metadata:set("chancery.oidc", config:get("id"), "bearer")
  end

  if config:get("id_token") and not has(headers, "IdToken" .. suffix) then
    -- A provider may leave out the ID token when it refreshes a session. End the session, so that a new login starts.
    local ended = suffix .. "=; path=/; max-age=0; secure" .. config:get("cookie_attributes")
    return handle:respond({
      [":status"] = "307",
      location = headers:get("x-forwarded-proto") .. "://" .. headers:get(":authority") .. headers:get(":path"),
      ["set-cookie"] = { "OauthHMAC" .. ended, "RefreshToken" .. ended },
    }, "")
  end

  if access_token ~= "keep" then
    local token = take(headers, "AccessToken" .. suffix)
    if access_token == "forward" then
      headers:remove("authorization")
      if token then
        headers:add("authorization", "Bearer " .. token)
      end
    end
  end
  metadata:set("chancery.oidc", config:get("id"), "session")
end
