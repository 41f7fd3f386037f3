
local require_one_identity = envoy_on_request

function envoy_on_request(handle)
  local headers = handle:headers()
  for name in handle:filterContext():get("repeated"):gmatch("%S+") do
    local count = headers:getNumValues(name)
    if count > 1 then
      local lines = {}
      for i = 1, count do
        lines[i] = headers:getAtIndex(name, i - 1)
      end
      handle:streamInfo():dynamicMetadata():set("chancery.lines", name, lines)
      headers:remove(name)
      headers:add(name, lines[count])
    end
  end
  return require_one_identity(handle)
end
