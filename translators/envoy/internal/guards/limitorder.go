package guards

import (
	"cmp"
	"slices"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Within one filter, Envoy takes a token from the limit with the lowest rate first, and never returns it. A burst that a limit of 2
// a second rejects would then use up a quota of 60 an hour. This file spreads such limits over several slots, so that the quota comes last.
// Limits after authentication lose that order if other guards have taken all steps, or if the route has filters in its own chain.

// placeLimits puts the limits of a route into slots. It runs after the other filters have taken theirs.
func (b *setBuilder) placeLimits() {
	// No slot precedes the first group, so its longer limits move to a later one. The counter still sees them before any login.
	later := slotAfterLogin
	if len(b.filtersIn(later)) > 0 {
		later = slotLimit
	}
	b.spread(inStages(b.clientLimits), slotClientLimit, []SlotID{slotClientLimit, later})

	// No slot follows the second group, so its shorter limits move to free steps. An auth server in the route's own chain follows those.
	stages, slots := inStages(b.laterLimits), []SlotID{slotLimit}
	if len(b.after) == 0 {
		for i := range min(len(stages)-1, Steps-b.steps) {
			slots = slices.Insert(slots, 0, slotStep2-SlotID(i))
		}
	}
	b.spread(stages, slotLimit, slots)

	if len(b.movedLimits) > 0 {
		// Each slot adds its headers to the response. The first values are those of the last limit that has run.
		first := &mutationv3.Mutations{}
		for _, name := range limitHeaders {
			first.ResponseMutations = append(first.ResponseMutations, build.SetHeader(name, "%RESP("+name+")%"))
		}
		b.Own[CounterHeadersFilter] = build.Pack(&mutationv3.HeaderMutationPerRoute{Mutations: first})
	}
}

// spread gives each stage its slot. The last slot takes the remaining stages. home is the slot that the group normally has.
func (b *setBuilder) spread(stages [][]*featureFilter, home SlotID, slots []SlotID) {
	all := slices.Concat(stages...)
	for i, stage := range stages {
		for _, x := range stage {
			id := slots[min(i, len(slots)-1)]
			// Each slot has its own buckets. A limit that other routes share must stay where they have it, unless the counter joins them.
			isPaired := slices.ContainsFunc(all, func(other *featureFilter) bool { return shields(x, other) })
			if x.limit.PerTarget && x.counted == nil && !isPaired {
				id = home
			}
			if id != home {
				x = b.moved(x, id)
			}
			b.uses = append(b.uses, slotUse{id, x})
		}
	}
}

// inStages orders limits by their rates, except that each follows the limits that shield it. Envoy keeps the order within a stage.
func inStages(limits []*featureFilter) (stages [][]*featureFilter) {
	waiting := slices.SortedStableFunc(slices.Values(limits), func(x, y *featureFilter) int { return cmp.Compare(rate(x.limit), rate(y.limit)) })
	isReady := func(x *featureFilter) bool {
		return !slices.ContainsFunc(waiting, func(other *featureFilter) bool { return shields(other, x) })
	}
	var last *featureFilter
	for len(waiting) > 0 {
		i := slices.IndexFunc(waiting, isReady)
		x := waiting[i]
		if last == nil || rate(x.limit) < rate(last.limit) || shields(last, x) {
			stages = append(stages, nil)
		}
		stages[len(stages)-1] = append(stages[len(stages)-1], x)
		waiting, last = slices.Delete(waiting, i, i+1), x
	}
	if len(stages) == 1 {
		return [][]*featureFilter{limits} // The route's first limit selects the status.
	}
	return stages
}

// shields reports whether short must move ahead of long: it has a shorter interval, and its buckets cover the same routes and clients.
// With a lower rate, Envoy takes its token first anyway.
func shields(short, long *featureFilter) bool {
	x, y := short.limit, long.limit
	sameClients := x.PerClientAddress == y.PerClientAddress && x.PerHeader == y.PerHeader
	sameRoutes := x.PerTarget == y.PerTarget && x.Target == y.Target
	return sameClients && sameRoutes && x.IntervalMillis < y.IntervalMillis && rate(x) >= rate(y)
}

func rate(c *ir.LocalRateLimit) float64 { return float64(c.Requests) / float64(c.IntervalMillis) }

// moved returns a limit for another slot. It reads its bucket from another key of the route's metadata, because the usual slot
// would otherwise apply the limit too, as soon as another route has it there.
func (b *setBuilder) moved(x *featureFilter, to SlotID) *featureFilter {
	id := x.limitID
	key := id + "-" + to.String()
	b.movedLimits[id] = key
	m := proto.CloneOf(x.message.(*limitv3.LocalRateLimit))
	for _, limit := range m.RateLimits {
		limit.Actions[0] = routeMetadataAction(BucketMetadata, key, "")
	}
	for _, d := range m.Descriptors {
		d.Entries[0].Key = key
	}
	out := *x
	out.name, out.message, out.config = FeaturePrefix+key, m, b.errs.Pack("", m)
	return &out
}

// BucketKey returns the key of BucketMetadata under which the routes of the set name their bucket for a LimitID. s may be nil.
func (s *Set) BucketKey(id string) string {
	if s == nil {
		return id
	}
	return cmp.Or(s.movedLimits[id], id)
}
