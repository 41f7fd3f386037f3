package guards

import (
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
)

// ReconnectFilter closes a connection after a 421 for its own server name. In HTTP/2, Envoy sends GOAWAY and completes the open
// streams. A 421 for another host, as on a browser's coalesced connection, closes nothing. Before Envoy 1.40, the filter does nothing.
const ReconnectFilter = "chancery.reconnect"

const reconnectScript = `function envoy_on_request(handle)
  local host, info = handle:headers():get(":authority"):gsub(":%d*$", ""), handle:streamInfo()
  if host:lower() == info:requestedServerName():lower() then info:drainConnectionUponCompletion() end
end`

func reconnectConfig() *anypb.Any {
	return build.Pack(&luav3.Lua{DefaultSourceCode: build.DataSource([]byte(reconnectScript), ""), SharedVmId: ReconnectFilter, ClearRouteCache: wrapperspb.Bool(false)})
}
