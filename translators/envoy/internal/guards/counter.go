package guards

import (
	"cmp"
	"fmt"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	serviceconfigv3 "github.com/envoyproxy/go-control-plane/envoy/config/ratelimit/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ratelimit/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy's buckets belong to one route configuration, and any edit can refill them. A request that passes the bucket of a limit longer
// than a second is therefore also counted by the Chancery process next to that Envoy, through the rate limit service protocol.
//
// The counter needs no configuration. The first entry of each descriptor has the key "REQUESTS/MILLISECONDS/BURST/ID" and the value
// "OWNER/BUCKET". Further entries have the client's address or header. Proxies of other releases read this format too.

const (
	// CounterHeadersDomain is the domain of the calls that set the X-RateLimit headers of allowed requests. The counter returns those
	// headers as dynamic metadata, and for other domains only if it rejects the request.
	CounterHeadersDomain = "chancery.headers"
	counterDomain        = "chancery"

	maxUncountedMillis   = 1000
	counterTimeoutMillis = 500
	// CounterHeadersFilter replaces the headers from Envoy's bucket with those from the counter.
	CounterHeadersFilter = "chancery.limit_headers"
)

// counterDescriptor returns the actions that describe a limit to the counter, or nil if Envoy alone enforces it. local has the actions
// for Envoy's bucket.
func counterDescriptor(c *ir.LocalRateLimit, local *routev3.RateLimit) *routev3.RateLimit {
	if c.IntervalMillis <= maxUncountedMillis {
		return nil
	}
	out := proto.CloneOf(local)
	bucket := out.Actions[0].GetMetadata()
	// The ID leaves out the skip list, so that an edit of the list keeps the counts.
	bucket.DescriptorKey = fmt.Sprintf("%d/%d/%d/%s", c.Requests, c.IntervalMillis, cmp.Or(c.Burst, c.Requests), limitID(c, ""))
	return out
}

// addCounters adds a call of the counter after each slot in which the route has long limits.
func (b *setBuilder) addCounters() {
	if len(b.laterLimits) == 0 {
		b.addCounter(slotClientCounter, b.clientLimits, CounterHeadersDomain)
		return
	}
	// The headers of a later limit must not be replaced, because it may have rejected the request.
	b.addCounter(slotClientCounter, b.clientLimits, counterDomain)
	b.addCounter(slotCounter, b.laterLimits, CounterHeadersDomain)
}

func (b *setBuilder) addCounter(id SlotID, limits []*featureFilter, domain string) {
	var descriptors []*routev3.RateLimit
	for _, x := range limits {
		if x.counted == nil {
			continue
		}
		counted := proto.CloneOf(x.counted)
		counted.Actions[0].GetMetadata().MetadataKey = routeMetadataAction(BucketMetadata, b.BucketKey(x.limitID), "").GetMetadata().MetadataKey
		descriptors = append(descriptors, counted)
	}
	if len(descriptors) == 0 {
		return
	}
	// If the call fails, the request is allowed: it has passed Envoy's bucket.
	x := &featureFilter{config: build.Pack(&ratelimitv3.RateLimit{
		Domain:                         domain,
		StatPrefix:                     "counter",
		RateLimits:                     descriptors,
		Timeout:                        build.Millis(counterTimeoutMillis),
		RateLimitedStatus:              limits[0].message.(*limitv3.LocalRateLimit).Status,
		DisableXEnvoyRatelimitedHeader: true,
		RateLimitService: &serviceconfigv3.RateLimitServiceConfig{
			TransportApiVersion: corev3.ApiVersion_V3,
			GrpcService:         build.GRPCService(checks.VerifierCluster, counterTimeoutMillis),
		},
	})}
	x.identify(ShortHash(x.config.Value), false)
	b.uses = append(b.uses, slotUse{id, x})
	b.shared[CounterHeadersFilter] = enabled()
}

var limitHeaders = []string{"x-ratelimit-limit", "x-ratelimit-remaining", "x-ratelimit-reset"}

// counterHeadersConfig returns CounterHeadersFilter. It changes nothing if the counter has not responded.
func counterHeadersConfig() *anypb.Any {
	m := &mutationv3.Mutations{}
	for _, name := range limitHeaders {
		m.ResponseMutations = append(m.ResponseMutations, build.SetHeader(name, "%DYNAMIC_METADATA("+ir.FilterRateLimit+":"+name+")%"))
	}
	return build.Pack(&mutationv3.HeaderMutation{Mutations: m})
}
