package envoy

import (
	"cmp"
	"fmt"
	"maps"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	serviceconfigv3 "github.com/envoyproxy/go-control-plane/envoy/config/ratelimit/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ratelimit/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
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
	// counterHeadersFilter replaces the headers from Envoy's bucket with those from the counter.
	counterHeadersFilter = "chancery.limit_headers"
)

// counterDescriptor returns the actions that describe a limit to the counter, or nil if Envoy alone enforces it. local has the actions
// for Envoy's bucket.
func counterDescriptor(c *ir.LocalRateLimit, local *routev3.RateLimit) *routev3.RateLimit {
	if c.IntervalMillis <= maxUncountedMillis {
		return nil
	}
	out := proto.CloneOf(local)
	bucket := out.Actions[0].GetMetadata()
	bucket.DescriptorKey = fmt.Sprintf("%d/%d/%d/%s", c.Requests, c.IntervalMillis, cmp.Or(c.Burst, c.Requests), bucket.DescriptorKey)
	return out
}

// addCounters adds a call of the counter after each slot in which the route has long limits.
func (b *setBuilder) addCounters() {
	clientLimits, laterLimits := b.filtersIn(slotClientLimit), b.filtersIn(slotLimit)
	if len(laterLimits) == 0 {
		b.addCounter(slotClientCounter, clientLimits, CounterHeadersDomain)
		return
	}
	// The headers of a later limit must not be replaced, because it may have rejected the request.
	b.addCounter(slotClientCounter, clientLimits, counterDomain)
	b.addCounter(slotCounter, laterLimits, CounterHeadersDomain)
}

func (b *setBuilder) addCounter(id slotID, limits []*featureFilter, domain string) {
	var descriptors []*routev3.RateLimit
	for _, x := range limits {
		if x.counted != nil {
			descriptors = append(descriptors, x.counted)
		}
	}
	if len(descriptors) == 0 {
		return
	}
	// If the call fails, the request is allowed: it has passed Envoy's bucket.
	x := &featureFilter{config: packValid(&ratelimitv3.RateLimit{
		Domain:                         domain,
		StatPrefix:                     "counter",
		RateLimits:                     descriptors,
		Timeout:                        millis(counterTimeoutMillis),
		RateLimitedStatus:              limits[0].message.(*limitv3.LocalRateLimit).Status,
		DisableXEnvoyRatelimitedHeader: true,
		RateLimitService: &serviceconfigv3.RateLimitServiceConfig{
			TransportApiVersion: corev3.ApiVersion_V3,
			GrpcService:         grpcService(verifierCluster, counterTimeoutMillis),
		},
	})}
	x.identify(shortHash(x.config.Value), false)
	b.uses = append(b.uses, slotUse{id, x})
	b.shared[counterHeadersFilter] = enabled()
}

// counterHeadersConfig returns counterHeadersFilter. It changes nothing if the counter has not responded.
func counterHeadersConfig() *anypb.Any {
	m := &mutationv3.Mutations{}
	for _, name := range []string{"x-ratelimit-limit", "x-ratelimit-remaining", "x-ratelimit-reset"} {
		m.ResponseMutations = append(m.ResponseMutations, setHeader(name, "%DYNAMIC_METADATA("+ir.FilterRateLimit+":"+name+")%"))
	}
	return packValid(&mutationv3.HeaderMutation{Mutations: m})
}

// SetTenants names the tenants for which the counter bounds the memory of rate limits. grants may be nil.
func (e *Emitter) SetTenants(grants *tenancy.Grants) {
	if grants == e.bucketOwners {
		return
	}
	e.bucketOwners = grants
	// A route is encoded again if one of its features has a new translation.
	maps.DeleteFunc(e.features.features, func(key featureKey, _ *cachedFeature) bool {
		return key.feature != nil && key.feature.LocalRateLimit != nil
	})
	e.features.generation++
}

// bucketOwner returns the name under which the counter keeps the buckets of an object. A namespace without a Tenant counts as one.
func (e *Emitter) bucketOwner(origins []ir.Origin) string {
	namespace := cmp.Or(origins...).Namespace
	if tenant := tenantName(e.bucketOwners, namespace); tenant != "" {
		return "tenant:" + tenant
	}
	return namespace
}
