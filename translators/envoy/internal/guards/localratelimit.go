package guards

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	descriptorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/type/metadata/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateLocalRateLimit) }

const (
	// maxBuckets is the number of buckets of one limit, for all its routes and clients. Envoy evicts the least recently used.
	maxBuckets = 100_000
	// Envoy rejects shorter intervals, and durations that overflow.
	minIntervalMillis, maxIntervalMillis = 50, 366 * 24 * 3600 * 1000
)

// Namespaces of a route's metadata.
const (
	// BucketMetadata names the route's bucket in each of its limits.
	BucketMetadata = "chancery.buckets"
	// RefillKey, in BucketMetadata, has the seconds in which each of those buckets gains a token. Before Envoy 1.40, that is Retry-After.
	RefillKey = "refill"
	// limitedMetadata has the mark key of each slot that holds one of the route's limits.
	limitedMetadata = "chancery.limited"
)

// LimitID is equal for limits that differ only in their buckets. They share descriptors, because a limited request reads all those
// of its slot.
func LimitID(f *ir.Feature) string { return limitID(f.LocalRateLimit, skipListID(f)) }

func limitID(c *ir.LocalRateLimit, skipList string) string {
	id := ShortHash(c.Requests, c.IntervalMillis, c.Burst, c.PerClientAddress, c.PerHeader, c.Status)
	if skipList == "" {
		return id
	}
	return ShortHash(id, skipList)
}

func translateLocalRateLimit(b *featureBuilder, c *ir.LocalRateLimit) {
	if c.IntervalMillis < minIntervalMillis || c.IntervalMillis > maxIntervalMillis {
		b.invalid("intervalMillis", "must be between %d ms and one year", minIntervalMillis)
	}
	id, status := limitID(c, b.skip.id), cmp.Or(c.Status, http.StatusTooManyRequests)
	// A request that matches no descriptor is rejected: its route names a limit that the slot lacks.
	m := limitFilter("route", status, 0)
	m.AlwaysConsumeDefaultTokenBucket, m.MaxDynamicDescriptors = wrapperspb.Bool(false), wrapperspb.UInt32(maxBuckets)
	m.EnableXRatelimitHeaders, m.EnableRetryAfterHeader = descriptorv3.XRateLimitHeadersRFCVersion_DRAFT_VERSION_03, true

	// A descriptor entry without a value gives each distinct value its own bucket.
	bucket := &typev3.TokenBucket{MaxTokens: cmp.Or(c.Burst, c.Requests), TokensPerFill: wrapperspb.UInt32(c.Requests), FillInterval: build.Millis(c.IntervalMillis)}
	limit := &routev3.RateLimit{Actions: []*routev3.RateLimit_Action{routeMetadataAction(BucketMetadata, id, "")}}
	entries := []*descriptorv3.RateLimitDescriptor_Entry{{Key: id}}
	per := func(a *ir.RateLimitAction) {
		limit.Actions = append(limit.Actions, build.RateLimitAction(a, &b.Errs))
		entries = append(slices.Clip(entries), &descriptorv3.RateLimitDescriptor_Entry{Key: a.Key})
	}
	addDescriptor := func() {
		m.Descriptors = append(m.Descriptors, &descriptorv3.LocalRateLimitDescriptor{Entries: entries, TokenBucket: bucket})
	}
	// A limit per address also slows down password guessing. Other limits follow authentication, so that rejected clients cannot
	// use them up.
	order := orderRateLimit
	if c.PerClientAddress {
		per(&ir.RateLimitAction{Kind: ir.RateLimitRemoteAddress, Key: "remote_address"})
		order = orderClientLimit
	}
	addDescriptor()
	if c.PerHeader != "" {
		// Requests without the header match the first descriptor.
		per(&ir.RateLimitAction{Kind: ir.RateLimitHeader, Key: "header", Header: c.PerHeader, Optional: true})
		addDescriptor()
		order = orderRateLimit
	}
	m.RateLimits = []*routev3.RateLimit{limit}
	b.skip.exemptFromLimit(m)
	x := b.add(order, m)
	x.identify(id, false)
	x.limit, x.limitID, x.counted = c, id, counterDescriptor(c, limit)
	x.entry = entryPrefix + "limit" + strconv.Itoa(int(status))
}

// routeMetadataAction adds a descriptor entry from the route's metadata. Without that and a default, there is no descriptor.
func routeMetadataAction(namespace, key, otherwise string) *routev3.RateLimit_Action {
	path := []*metadatav3.MetadataKey_PathSegment{{Segment: &metadatav3.MetadataKey_PathSegment_Key{Key: key}}}
	return &routev3.RateLimit_Action{ActionSpecifier: &routev3.RateLimit_Action_Metadata{Metadata: &routev3.RateLimit_Action_MetaData{
		DescriptorKey: key, DefaultValue: otherwise, MetadataKey: &metadatav3.MetadataKey{Key: namespace, Path: path}, Source: routev3.RateLimit_Action_MetaData_ROUTE_ENTRY,
	}}}
}

// mergeLimits replaces the limits among a slot's filters with one filter for each of their statuses, which has all the limits.
// A route's first limit selects the filter.
func mergeLimits(filters map[string]*featureFilter, markKey string) map[string]*featureFilter {
	limits, out := map[string]*featureFilter{}, map[string]*featureFilter{}
	for name, x := range filters {
		if x.limit != nil {
			limits[name] = x
		} else {
			out[name] = x
		}
	}
	// No limit applies if a filter has changed the request's route to one without limits in this slot.
	actions := []*routev3.RateLimit{{Actions: []*routev3.RateLimit_Action{routeMetadataAction(limitedMetadata, markKey, "no")}}}
	descriptors := []*descriptorv3.LocalRateLimitDescriptor{{
		Entries:     []*descriptorv3.RateLimitDescriptor_Entry{{Key: markKey, Value: "no"}},
		TokenBucket: unlimitedBucket(),
	}}
	byEntry := map[string]*limitv3.LocalRateLimit{}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		m := limits[name].message.(*limitv3.LocalRateLimit)
		actions, descriptors, byEntry[limits[name].entry] = append(actions, m.RateLimits...), append(descriptors, m.Descriptors...), m
	}
	// Envoy takes tokens in the order of the limits' rates. At equal rates, a client over its own limit must not use up a common one.
	slices.SortStableFunc(actions, func(a, b *routev3.RateLimit) int { return bucketDimensions(b) - bucketDimensions(a) })
	for entry, m := range byEntry {
		m = proto.CloneOf(m)
		m.RateLimits, m.Descriptors = actions, descriptors
		out[entry] = &featureFilter{name: FeaturePrefix + entry, entry: entry, config: build.Pack(m)}
	}
	return out
}

func unlimitedBucket() *typev3.TokenBucket {
	return &typev3.TokenBucket{MaxTokens: math.MaxInt32, TokensPerFill: wrapperspb.UInt32(math.MaxInt32), FillInterval: build.Millis(minIntervalMillis)}
}

// limitFilter returns a filter whose default bucket has the tokens, and is practically never refilled.
func limitFilter(statPrefix string, status, tokens uint32) *limitv3.LocalRateLimit {
	always := &corev3.RuntimeFractionalPercent{DefaultValue: &typev3.FractionalPercent{Numerator: 100}}
	return &limitv3.LocalRateLimit{
		StatPrefix: statPrefix, Status: &typev3.HttpStatus{Code: typev3.StatusCode(status)}, FilterEnabled: always, FilterEnforced: always,
		TokenBucket: &typev3.TokenBucket{MaxTokens: tokens, FillInterval: build.Millis(maxIntervalMillis)},
	}
}

// rejectAll returns a filter that responds to every request with the status. Envoy 1.36 has no empty buckets, so a request costs
// more tokens than there are.
func rejectAll(statPrefix string, status uint32) *limitv3.LocalRateLimit {
	m, action := limitFilter(statPrefix, status, 1), build.RateLimitAction(&ir.RateLimitAction{Kind: ir.RateLimitGeneric, Key: "k", Value: "v"}, nil)
	m.RateLimits = []*routev3.RateLimit{{Actions: []*routev3.RateLimit_Action{action}, HitsAddend: &routev3.RateLimit_HitsAddend{Number: wrapperspb.UInt64(2)}}}
	m.Descriptors = []*descriptorv3.LocalRateLimitDescriptor{{Entries: []*descriptorv3.RateLimitDescriptor_Entry{{Key: "k", Value: "v"}}, TokenBucket: m.TokenBucket}}
	return m
}

const closedStatPrefix = "closed"

// closedFilter replaces a filter that is not available.
var closedFilter = sync.OnceValue(func() *anypb.Any { return build.Pack(rejectAll(closedStatPrefix, http.StatusServiceUnavailable)) })
