package counter

import (
	"context"

	descriptorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	servicev3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// A header can have bytes that are not UTF-8, and Envoy sends them in a string field. The generated decoder rejects such a call, which
// would let a client skip the counter.

const (
	fieldDomain      protowire.Number = 1 // RateLimitRequest.domain
	fieldDescriptors protowire.Number = 2 // RateLimitRequest.descriptors
	fieldEntries     protowire.Number = 1 // RateLimitDescriptor.entries
	fieldKey         protowire.Number = 1 // RateLimitDescriptor.Entry.key
	fieldValue       protowire.Number = 2 // RateLimitDescriptor.Entry.value
)

// lenientService returns the rate limit service with decodeRequest as its decoder.
func lenientService() *grpc.ServiceDesc {
	handle := func(server any, ctx context.Context, receive func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		raw := &emptypb.Empty{} // keeps all fields as unknown ones
		if err := receive(raw); err != nil {
			return nil, err
		}
		return server.(service).ShouldRateLimit(ctx, decodeRequest(raw.ProtoReflect().GetUnknown()))
	}
	description := servicev3.RateLimitService_ServiceDesc
	description.Methods = []grpc.MethodDesc{{MethodName: "ShouldRateLimit", Handler: handle}}
	return &description
}

func decodeRequest(message []byte) *servicev3.RateLimitRequest {
	r := &servicev3.RateLimitRequest{Domain: text(message, fieldDomain)}
	for _, descriptor := range protofield.Values(message, fieldDescriptors) {
		d := &descriptorv3.RateLimitDescriptor{}
		for _, entry := range protofield.Values(descriptor, fieldEntries) {
			d.Entries = append(d.Entries, &descriptorv3.RateLimitDescriptor_Entry{Key: text(entry, fieldKey), Value: text(entry, fieldValue)})
		}
		r.Descriptors = append(r.Descriptors, d)
	}
	return r
}

func text(message []byte, field protowire.Number) string {
	return string(protofield.First(message, field))
}
