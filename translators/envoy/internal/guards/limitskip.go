package guards

import (
	"fmt"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	descriptorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	exprv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/rate_limit_descriptors/expr/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The limits of a slot share one filter, so a listed client cannot skip the filter. Its request gets no descriptor for the one limit
// instead, which also keeps it from the counter. The condition does not read skipListsHeader, because the auth server of a
// route could set that header to avoid an inherited limit.

// exemptFromLimit changes the filter of a single limit so that it does not count the clients of the list.
func (l skipList) exemptFromLimit(m *limitv3.LocalRateLimit) {
	if l.id == "" {
		return
	}
	const format = "('%[1]s' in metadata.filter_metadata && '%[2]s' in metadata.filter_metadata['%[1]s'] && " +
		"metadata.filter_metadata['%[1]s']['%[2]s'].contains('%[3]s'))"
	isListed := fmt.Sprintf(format, ir.FilterRBAC, skipListsKey, l.id)

	// The first action stays first, so that the requests of other routes do not evaluate the condition.
	limit := m.RateLimits[0]
	limit.Actions = slices.Insert(limit.Actions, 1, onlyIf("unlisted", "!"+isListed))
	for _, d := range m.Descriptors {
		d.Entries = slices.Insert(slices.Clone(d.Entries), 1, &descriptorv3.RateLimitDescriptor_Entry{Key: "unlisted"})
	}

	// The filter rejects a request without any descriptor.
	m.RateLimits = append(m.RateLimits, &routev3.RateLimit{Actions: []*routev3.RateLimit_Action{limit.Actions[0], onlyIf("listed", isListed)}})
	entries := []*descriptorv3.RateLimitDescriptor_Entry{m.Descriptors[0].Entries[0], {Key: "listed"}}
	m.Descriptors = append(m.Descriptors, &descriptorv3.LocalRateLimitDescriptor{Entries: entries, TokenBucket: unlimitedBucket()})
}

// onlyIf returns an action that adds a constant entry if a CEL condition holds. Otherwise its lookup fails, and Envoy drops the descriptor.
func onlyIf(key, condition string) *routev3.RateLimit_Action {
	text := &exprv3.Descriptor_Text{Text: condition + " ? 'yes' : metadata.filter_metadata['chancery.absent']"}
	config := build.Pack(&exprv3.Descriptor{DescriptorKey: key, ExprSpecifier: text})
	extension := &corev3.TypedExtensionConfig{Name: "envoy.rate_limit_descriptors.expr", TypedConfig: config}
	return &routev3.RateLimit_Action{ActionSpecifier: &routev3.RateLimit_Action_Extension{Extension: extension}}
}

// bucketDimensions counts the actions that select a bucket. Those of onlyIf do not.
func bucketDimensions(limit *routev3.RateLimit) (n int) {
	for _, a := range limit.Actions {
		if a.GetExtension() == nil {
			n++
		}
	}
	return n
}
