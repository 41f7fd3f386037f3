package filters

import (
	"fmt"
	"slices"
	"strings"

	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RemoveEarly removes headers before routing. Call it before the other early mutations, which read and set some of them.
func RemoveEarly(m *hcmv3.HttpConnectionManager, c *ir.HTTPChain, f *checks.Errors) {
	var mutations []*rulesv3.HeaderMutation
	for _, name := range build.HeadersToRemove("request", c.HeadersRemovedEarly(), f) {
		if slices.Contains(inlineHeaders, name) {
			mutations = append(mutations, removals(name)...)
		} else {
			mutations = append(mutations, removeMatching(build.Exactly(strings.ToLower(name))))
		}
	}
	if len(mutations) > 0 {
		MutateEarly(m, mutations, f)
	}
}

// inlineHeaders have their own slot in Envoy's header map. To remove any other header by name, Envoy would first build an index of all
// headers, which costs more than to compare each name.
var inlineHeaders = []string{"x-forwarded-for", "x-forwarded-host", "x-forwarded-port"}

func removeMatching(names *matcherv3.StringMatcher) *rulesv3.HeaderMutation {
	matching := &rulesv3.HeaderMutation_RemoveOnMatch{KeyMatcher: names}
	return &rulesv3.HeaderMutation{Action: &rulesv3.HeaderMutation_RemoveOnMatch_{RemoveOnMatch: matching}}
}

func removals(names ...string) (mutations []*rulesv3.HeaderMutation) {
	for _, name := range names {
		mutations = append(mutations, &rulesv3.HeaderMutation{Action: &rulesv3.HeaderMutation_Remove{Remove: name}})
	}
	return mutations
}

func mutateRequest(mutations ...*rulesv3.HeaderMutation) *mutationv3.HeaderMutation {
	return &mutationv3.HeaderMutation{Mutations: &mutationv3.Mutations{RequestMutations: mutations}}
}

// peerHeader carries the peer's address from an early mutation to a filter. The peer is the source in the PROXY header, if there is one.
// A filter has no such input: its direct address is the load balancer's, and its remote address can come from x-forwarded-for.
// The header is one of edgeHeaders, which no backend gets anyway. It is inline, and so the cheapest to write and read.
const peerHeader = "x-envoy-downstream-service-node"

const remoteAddress = "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"

// distrustOtherPeers returns the filters that discard the forwarding headers of a peer outside the ranges.
func distrustOtherPeers(c *ir.HTTPChain, ranges []*corev3.CidrRange, f *checks.Errors) []*hcmv3.HttpFilter {
	mutations := append(removals(c.HeadersOnlyFromProxies()...), build.SetHeader("x-forwarded-for", remoteAddress))
	if c.ForwardedPort != 0 {
		mutations = append(mutations, hostAndPort(c)...)
	}
	skipProxies := build.FirstMatch(nil, build.When(build.HeaderInRanges(peerHeader, ranges), build.Skip()))
	discard := build.WithMatcher(mutateRequest(mutations...), skipProxies.GetMatcher())
	return []*hcmv3.HttpFilter{
		{Name: "chancery.untrusted_peer", ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: discard}},
		build.HTTPFilter("chancery.peer", mutateRequest(removals(peerHeader)...), f),
	}
}

func hostAndPort(c *ir.HTTPChain) []*rulesv3.HeaderMutation {
	return []*rulesv3.HeaderMutation{
		build.SetHeader("x-forwarded-host", "%REQ(:authority)%"),
		build.SetHeader("x-forwarded-port", fmt.Sprint(c.ForwardedPort)),
	}
}
