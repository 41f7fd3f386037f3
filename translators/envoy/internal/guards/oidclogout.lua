-- The oauth2 filter appends "?" to the logout URL even if that has a query.
function envoy_on_response(handle)
  local url, location = handle:filterContext():get("end_session"), handle:headers():get("location")
  if location and location:sub(1, #url + 1) == url .. "?" then
    handle:headers():replace("location", url .. "&" .. location:sub(#url + 2))
  end
end
