package envoy

import (
	"bytes"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	udpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/udp/udp_proxy/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	hashingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/consistent_hashing/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxDatagramBytes covers jumbo frames and EDNS responses. Envoy's default drops datagrams above 1,500 bytes.
const maxDatagramBytes = 9000

// datagramListener emits a listener that has a UDP proxy filter and no filter chains.
func (e *Emitter) datagramListener(l *ir.Listener, old *cachedResource[ir.Listener]) *cachedResource[ir.Listener] {
	var f checks.Errors
	chain := l.Chains[0]
	routes := datagramMatcher(chain.TCP.Clusters, e.clusters.usable.has, &f)
	socket := &corev3.UdpSocketConfig{MaxRxDatagramSize: wrapperspb.UInt64(maxDatagramBytes)}
	proxy := &udpv3.UdpProxyConfig{
		StatPrefix:           chain.TCP.StatPrefix,
		RouteSpecifier:       &udpv3.UdpProxyConfig_Matcher{Matcher: guardDatagrams(routes, chain.TCP.Features, &f)},
		UpstreamSocketConfig: socket,
	}
	if e.attributionLog {
		proxy.AccessLog = append(proxy.AccessLog, e.connectionLog(chain, "UDP", &f))
	}
	if ms := chain.TCP.IdleTimeoutMillis; ms != nil {
		proxy.IdleTimeout = build.Timeout("udp_proxy.idle_timeout", *ms, &f)
	}
	m := &listenerv3.Listener{
		Name: l.Name, Address: listenerAddress(l),
		UdpListenerConfig: &listenerv3.UdpListenerConfig{DownstreamSocketConfig: socket},
		ListenerFilters:   []*listenerv3.ListenerFilter{listenerFilter("envoy.filters.udp_listener.udp_proxy", proxy, &f)},
	}
	f.Check("", m)
	value := f.Marshal("", m)
	if len(f) == 0 && old != nil && old.src == l && old.resource != nil && bytes.Equal(old.resource.Value, value) && !e.validation.isRejected(old.id) {
		return old
	}
	e.units.Listeners++
	return newCachedResource[ir.Listener](e, ir.TypeListener, ir.UnitListener, l.Name, value, checks.SortOrigins(l.Origins, chain.Origins), f)
}

// guardDatagrams applies the routes only to the clients that pass all IP lists. The UDP proxy has no RBAC filter, but it drops a
// datagram that matches nothing.
func guardDatagrams(routes *xdsmatcherv3.Matcher, lists []*ir.Feature, f *checks.Errors) *xdsmatcherv3.Matcher {
	var conditions []*build.Condition
	for _, list := range lists {
		_, config := list.Config()
		rules, isList := config.(*ir.AddressRules)
		if !isList || rules.Closed != "" || len(rules.Allow)+len(rules.Deny) == 0 {
			f.Add(checks.CodeValue, "udp_proxy", "a feature of a UDP listener must be a list of address ranges")
			continue
		}
		if len(rules.Allow) > 0 {
			conditions = append(conditions, sourceIn(rules.Allow, f))
		}
		if len(rules.Deny) > 0 {
			conditions = append(conditions, build.Negation(sourceIn(rules.Deny, f)))
		}
	}
	if len(conditions) == 0 {
		return routes
	}
	permitted := &build.FieldMatcher{Predicate: build.Conjunction(conditions), OnMatch: build.Nested(routes)}
	return build.FirstMatch(nil, permitted).GetMatcher()
}

func sourceIn(ranges []ir.AddressRange, f *checks.Errors) *build.Condition {
	var encoded []*corev3.CidrRange
	for _, r := range ranges {
		if cidr := guards.CIDRRange("udp_proxy.matcher", r, f); cidr != nil {
			encoded = append(encoded, cidr)
		}
	}
	return build.When(build.SourceInRanges(encoded), nil).Predicate
}

// datagramMatcher selects a cluster by weight. The UDP proxy has no weighted clusters, so each target gets a range of the
// hash of the source port. That also keeps a session on one cluster.
func datagramMatcher(targets []ir.WeightedCluster, present func(string) bool, f *checks.Errors) *xdsmatcherv3.Matcher {
	checks.Weights("udp_proxy.matcher", targets, f)
	extension := func(name string, config checks.Validated) *xdscorev3.TypedExtensionConfig {
		return &xdscorev3.TypedExtensionConfig{Name: name, TypedConfig: f.Pack("udp_proxy.matcher", config)}
	}
	var total uint32
	for i := range targets {
		total += targets[i].Weight
	}
	matcher, ranges := &xdsmatcherv3.Matcher{}, &xdsmatcherv3.Matcher_MatcherList{}
	threshold := total
	for i := range targets {
		route := &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{
			Action: extension("route", &udpv3.Route{Cluster: build.OrUnavailable(targets[i].Cluster, present)}),
		}}
		threshold -= targets[i].Weight
		if threshold == 0 {
			matcher.OnNoMatch = route
			break
		}
		atLeast := &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate{
			Input: extension("envoy.matching.inputs.source_port", &inputsv3.SourcePortInput{}),
			Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{
				CustomMatch: extension("envoy.matching.matchers.consistent_hashing", &hashingv3.ConsistentHashing{Threshold: threshold, Modulo: total}),
			},
		}
		ranges.Matchers = append(ranges.Matchers, &xdsmatcherv3.Matcher_MatcherList_FieldMatcher{
			Predicate: &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: atLeast}},
			OnMatch:   route,
		})
		matcher.MatcherType = &xdsmatcherv3.Matcher_MatcherList_{MatcherList: ranges}
	}
	return matcher
}
