package guards

import (
	webv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/grpc_web/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// The filter takes the next free step after authentication, because even a disabled filter in the listener costs every request.
func init() {
	registerFeature(func(b *featureBuilder, _ *ir.GRPCWeb) { b.add(orderGRPCWeb, &webv3.GrpcWeb{}) })
}
