package guards

import (
	"maps"
	"slices"
	"sync"

	xdstypev3 "github.com/cncf/xds/go/xds/type/v3"
	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	statevaluev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/set_filter_state/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	chainv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/filter_chain/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	oauthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/oauth2/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	statev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_filter_state/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_metadata/v3"
	sessionv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/stateful_session/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

// In addition to its slots and route slots, every HTTP filter chain has these filters, in this order. They do nothing until a route configures them.
const (
	// MarkFilter writes into the filter state which guards the first matching route has. A later change of route does not alter that.
	// Releases with other slots use another name, so that CheckFilter denies a request whose listener and route are from different ones.
	MarkFilter = "chancery.marks"
	// AddressFilter, rangesFilter and identityFilter run before the installation's filters, such as the AuthService.
	AddressFilter  = "chancery.addresses"
	rangesFilter   = "chancery.ranges"
	identityFilter = "chancery.identity"
	bodyFilter     = "chancery.body_limit"
	// lengthFilter and hasLoginFilter exist only before Envoy 1.40. The second records for CheckFilter that the listener has SlotLogin,
	// because a newer listener would skip the login of such a route.
	lengthFilter   = "chancery.body_length"
	hasLoginFilter = "chancery.has_login"
	// beforeFilter and chainFilter run the route's own chains, before and after authentication. They require Envoy 1.40.
	beforeFilter  = "chancery.before_auth"
	LoginFilter   = "chancery.login"
	claimsFilter  = "chancery.claims"
	chainFilter   = "chancery.features"
	sessionFilter = "chancery.session"
	hideFilter    = "chancery.credentials"
	// CheckFilter denies a request that has not passed the guards of its final route. That happens if a filter has cleared the
	// route cache, or if a listener lacks one of these filters. No route disables it; see followReroutes.
	CheckFilter = "chancery.check"
)

// passedKey is the mark that lists the features of the first matching route.
const passedKey = "chancery.guards"

// FeatureChainMinor is the first Envoy version, 1.N, in which a route can have its own chains, login and streaming body limit.
const FeatureChainMinor = 40

// FixedFilters holds the filters that are the same in all chains, by name.
var FixedFilters = sync.OnceValue(func() map[string]*hcmv3.HttpFilter {
	// An older Envoy skips an optional filter, but can parse it from JSON only as a TypedStruct.
	chain := build.Pack(&xdstypev3.TypedStruct{TypeUrl: wire.TypePrefix + string(proto.MessageName(&chainv3.FilterChainConfig{}))})
	rules, mutation := build.Pack(&rbacv3.RBAC{}), build.Pack(&mutationv3.HeaderMutation{})
	out := map[string]*hcmv3.HttpFilter{}
	configs := map[string]*anypb.Any{
		MarkFilter: build.Pack(&statev3.Config{}), AddressFilter: rules, rangesFilter: rules, identityFilter: mutation,
		bodyFilter: build.WithMatcher(&compositev3.Composite{}, nil), beforeFilter: chain, LoginFilter: build.Pack(&oauthv3.OAuth2{}), claimsFilter: rules,
		chainFilter: chain, sessionFilter: build.Pack(&sessionv3.StatefulSession{}), hideFilter: mutation, CheckFilter: rules,
		hasLoginFilter: passedFilter(LoginFilter).TypedConfig,
		lengthFilter:   build.Pack(&faultv3.HTTPFault{}), ReconnectFilter: reconnectConfig(), CounterHeadersFilter: counterHeadersConfig(),
	}
	for _, name := range RouteSlots {
		configs[name] = configs[bodyFilter]
	}
	for name := range DynamicSlots {
		configs[name] = build.Pack(&compositev3.Composite{})
	}
	for name, config := range configs {
		out[name] = build.DisabledFilter(name, config)
		out[name].IsOptional = config == chain
	}
	return out
})

// ListenerFilters returns the filters that go first, before the global rate limit, and last. loginSlot may be nil.
func ListenerFilters(loginSlot *Slot) (first, middle, last []*hcmv3.HttpFilter) {
	fixed := FixedFilters()
	login := fixed[LoginFilter]
	if loginSlot != nil {
		login = build.DisabledFilter(LoginFilter, loginSlot.config)
	}
	named := func(names ...string) (list []*hcmv3.HttpFilter) {
		for _, name := range names {
			list = append(list, fixed[name])
		}
		return list
	}
	slots := func(ids ...SlotID) (list []*hcmv3.HttpFilter) {
		for _, id := range ids {
			list = append(list, fixed[id.FilterName()])
		}
		return list
	}
	first = named(ReconnectFilter, MarkFilter, AddressFilter, rangesFilter, identityFilter)
	middle = slices.Concat(
		named(CounterHeadersFilter), slots(slotClientLimit, slotClientCounter),
		named(bodyFilter, beforeFilter),
		named(loginRouteSlots...), []*hcmv3.HttpFilter{login}, slots(slotAfterLogin),
		slots(SlotJWT), named(claimsFilter),
		slots(slotStep0, slotStep1, slotStep2), named(stepRouteSlots...),
		named(chainFilter, sessionFilter),
		slots(slotLimit, slotCounter))
	return first, middle, named(hideFilter, CheckFilter)
}

// enabled is the setting that enables a filter without configuring it.
var enabled = sync.OnceValue(func() *anypb.Any { return build.Pack(&routev3.FilterConfig{Config: &anypb.Any{}}) })

// switchedOff returns the setting that cancels an inherited one.
func switchedOff(filter string) *anypb.Any {
	if filter == CheckFilter {
		return build.Pack(&rbacv3.RBACPerRoute{})
	}
	return build.Pack(&routev3.FilterConfig{Disabled: true})
}

func markSetting(marks map[string]string) *anypb.Any {
	m := &statev3.Config{}
	for _, key := range slices.Sorted(maps.Keys(marks)) {
		text := &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: marks[key]}}
		m.OnRequestHeaders = append(m.OnRequestHeaders, &statevaluev3.FilterStateValue{
			Key: &statevaluev3.FilterStateValue_ObjectKey{ObjectKey: key}, FactoryKey: "envoy.string",
			Value: &statevaluev3.FilterStateValue_FormatString{FormatString: &corev3.SubstitutionFormatString{
				Format: &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: text},
			}},
		})
	}
	return build.Pack(m)
}

// StateFilter returns a filter that writes the value of a format to the filter state of the same name.
func StateFilter(name, format string) *hcmv3.HttpFilter {
	config := markSetting(map[string]string{name: format})
	return &hcmv3.HttpFilter{Name: name, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: config}}
}

// hasPassed is the condition that the first matching route has the feature.
func hasPassed(id string) *configv3.Principal {
	m := &matcherv3.FilterStateMatcher{Key: passedKey, Matcher: &matcherv3.FilterStateMatcher_StringMatch{StringMatch: build.Containing(id)}}
	return &configv3.Principal{Identifier: &configv3.Principal_FilterState{FilterState: m}}
}

// passedFilter records that a request has passed one of the route's own chains.
func passedFilter(chain string) *corev3.TypedExtensionConfig {
	value := &structpb.Struct{Fields: map[string]*structpb.Value{chain: structpb.NewBoolValue(true)}}
	config := &metadatav3.Config{Metadata: []*metadatav3.Metadata{{MetadataNamespace: chainFilter, AllowOverwrite: true, Value: value}}}
	return &corev3.TypedExtensionConfig{Name: FeaturePrefix + "passed", TypedConfig: build.Pack(config)}
}

func packChain(filters []*corev3.TypedExtensionConfig, f *checks.Errors) *anypb.Any {
	config := f.Pack(chainFilter, &chainv3.FilterChainConfigPerRoute{FilterChain: &chainv3.FilterChain{Filters: filters}})
	return f.Pack(chainFilter, &routev3.FilterConfig{Config: config, IsOptional: true})
}

func removals(headers []string) *mutationv3.Mutations {
	out := &mutationv3.Mutations{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(headers))) {
		out.RequestMutations = append(out.RequestMutations, &rulesv3.HeaderMutation{Action: &rulesv3.HeaderMutation_Remove{Remove: name}})
	}
	return out
}
