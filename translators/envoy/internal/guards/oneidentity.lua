function envoy_on_request(handle)
  local headers = handle:headers()
  for name in handle:filterContext():get("headers"):gmatch("%S+") do
    local count = headers:getNumValues(name)
    if count > 1 then
      local first = headers:getAtIndex(name, 0)
      for i = 1, count - 1 do
        if headers:getAtIndex(name, i) ~= first then
          return handle:respond({ [":status"] = "403" }, "the request has more than one identity")
        end
      end
      headers:remove(name)
      headers:add(name, first)
    end
  end
end
