package filters

import (
	"sync"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
)

// dropUnderscores returns the filter that a route with DropUnderscores enables. Envoy's own setting would affect the whole port.
var dropUnderscores = sync.OnceValue(func() *hcmv3.HttpFilter {
	removal := removeMatching(build.Containing("_"))
	return build.DisabledFilter(encode.UnderscoresFilter, build.Pack(mutateRequest(removal)))
})
