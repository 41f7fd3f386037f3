package main

import (
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// errorScript replaces error responses with the page of a default backend, or with the bare status if there is none.
// Envoy would send a body even for HEAD, 204 and 304, and the client would read it as the start of the next response.
const errorScript = `function envoy_on_request(handle)
  local request = handle:headers()
  handle:streamInfo():dynamicMetadata():set("nginx.errors", "request", {
    [":method"] = "GET", [":path"] = "/", [":authority"] = request:get(":authority"), ["x-original-uri"] = request:get(":path"),
    ["x-format"] = request:get("accept"), ["x-request-id"] = request:get("x-request-id"),
  })
  handle:streamInfo():dynamicMetadata():set("nginx.errors", "method", request:get(":method"))
end

function envoy_on_response(handle)
  local context, status = handle:filterContext(), handle:headers():get(":status")
  local saved = handle:streamInfo():dynamicMetadata():get("nginx.errors")
  if not (saved and context:get(status)) then
    return
  end
  local cluster, page, text = context:get("cluster"), { [":status"] = status }, status
  if cluster then
    local request = saved.request
    request["x-code"] = status
    for name, value in pairs(context:get("headers")) do
      request[name] = value
    end
    handle:body(saved.method ~= "HEAD") -- must be buffered before the call
    page, text = handle:httpCall(cluster, request, nil, 60000)
  end
  text = text or ""
  local has_content = page[":status"] ~= "204" and page[":status"] ~= "304"
  local sends_body = has_content and saved.method ~= "HEAD"
  local body = handle:body(sends_body)
  if body then
    body:setBytes(sends_body and text or "")
  end
  local response = handle:headers()
  response:replace(":status", page[":status"])
  response:replace("content-type", page["content-type"] or "text/plain")
  if has_content then
    response:replace("content-length", #text)
  else
    response:remove("content-length")
  end
  response:remove("content-encoding")
  response:remove("etag")
end`

func (l *location) replaceErrors() {
	const name = "custom-http-errors"
	context := map[string]any{}
	for _, text := range splitList(l.text(name)) {
		if status, _ := strconv.Atoi(text); status >= 300 && status <= 599 {
			context[text] = true
		} else {
			l.warn(name, "has an invalid status, which is ignored", "write statuses from 300 to 599")
		}
	}
	if len(context) == 0 {
		return
	}
	if service := l.text("default-backend"); service != "" {
		context["cluster"] = l.target.AddCluster(sdk.Backend{Service: service, Endpoints: true}, nil).Name
		context["headers"] = map[string]string{"x-namespace": l.item.Namespace, "x-ingress-name": l.item.Name, "x-service-name": l.path.Backend.Service.Name}
	} else {
		l.warn(name, "has no default-backend, so the error pages contain only the status", "name a Service in the annotation default-backend")
	}
	filter := luaFilter(errorScript)
	filter.ResponseOnly = sdk.HostHas(abi.FeatureResponseOnly)
	filter.RouteConfig = sdk.Message("envoy.extensions.filters.http.lua.v3.LuaPerRoute", map[string]any{"filter_context": context})
	l.addFeature(name, sdk.Feature{Custom: filter})
}

// addDefaultBackend makes the default backend the standby of the route's Service. Where that cannot work, the annotation stays
// unread, so that Chancery reports it.
func (l *location) addDefaultBackend() {
	const name = "default-backend"
	service := l.values[name]
	// An error page for 503 covers a Service without pods already, and passes the status to the default backend.
	if service == "" || slices.Contains(splitList(l.text("custom-http-errors")), "503") {
		return
	}
	to := &l.route.Forward.Clusters[0]
	main := l.target.Cluster(to.Cluster)
	if main == nil || main.TLS != nil || main.HTTP2 || l.flag("service-upstream", false) {
		return
	}
	// TLS passthrough can share the main cluster, so the route gets a copy.
	c := l.target.AddCluster(sdk.Backend{}, main)
	if c.SetStandby(sdk.Standby{Service: service}) {
		to.Cluster = c.Name
		l.text(name) // marks it as applied
	}
}
