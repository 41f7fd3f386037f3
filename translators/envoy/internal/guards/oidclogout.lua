-- ends_session tells the oauth2 filter's response to a logout from a redirect of the backend.
local function ends_session(headers, suffix)
  local deleted, found = "OauthHMAC" .. suffix .. "=deleted", false
  for name, value in pairs(headers) do
    found = found or (name == "set-cookie" and value:sub(1, #deleted) == deleted)
  end
  return found
end

local function percent_encode(text)
  return (text:gsub("[^%w._~-]", function(c) return string.format("%%%02X", c:byte()) end))
end

-- replace_home returns the address after a logout. home is the oauth2 filter's default, "SCHEME://HOST/".
local function replace_home(home, address, encode)
  if address:sub(1, 1) == "/" then
    return home .. encode(address:sub(2))
  end
  return encode(address)
end

function envoy_on_response(handle)
  local config, headers = handle:filterContext(), handle:headers()
  local url, address, location = config:get("end_session"), config:get("after_logout"), headers:get("location")
  if not location then
    return
  end
  local replaces_home = address and ends_session(headers, config:get("suffix"))

  if url ~= "" and location:sub(1, #url + 1) == url .. "?" then
    local query = location:sub(#url + 2)
    if replaces_home then
      query = query:gsub("(post_logout_redirect_uri=)([^&]*)", function(name, home)
        return name .. replace_home(home, address, percent_encode)
      end)
    end
    -- The oauth2 filter appends "?" to the logout URL even if that has a query.
    headers:replace("location", url .. (url:find("?", 1, true) and "&" or "?") .. query)
  elseif replaces_home and location:find("^%a+://[^/]+/$") then
    headers:replace("location", replace_home(location, address, tostring))
  end
end
