package envoy

import (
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
)

// In addition to its slots and route slots, every HTTP filter chain has these filters, in this order. They do nothing until a route configures them.
const (
	// markFilter writes into the filter state which guards the first matching route has. A later change of route does not alter that.
	// Releases with other slots use another name, so that checkFilter denies a request whose listener and route are from different ones.
	markFilter = "chancery.marks"
	// addressFilter, rangesFilter and identityFilter run before the installation's filters, such as the AuthService.
	addressFilter  = "chancery.addresses"
	rangesFilter   = "chancery.ranges"
	identityFilter = "chancery.identity"
	bodyFilter     = "chancery.body_limit"
	// lengthFilter and hasLoginFilter exist only before Envoy 1.40. The second records for checkFilter that the listener has slotLogin,
	// because a newer listener would skip the login of such a route.
	lengthFilter   = "chancery.body_length"
	hasLoginFilter = "chancery.has_login"
	// beforeFilter and chainFilter run the route's own chains, before and after authentication. They require Envoy 1.40.
	beforeFilter  = "chancery.before_auth"
	loginFilter   = "chancery.login"
	claimsFilter  = "chancery.claims"
	chainFilter   = "chancery.features"
	sessionFilter = "chancery.session"
	hideFilter    = "chancery.credentials"
	// checkFilter denies a request that has not passed the guards of its final route. That happens if a filter has cleared the
	// route cache, or if a listener lacks one of these filters. No route disables it; see followReroutes.
	checkFilter = "chancery.check"
)

// passedKey is the mark that lists the features of the first matching route.
const passedKey = "chancery.guards"

// featureChainMinor is the first Envoy version, 1.N, in which a route can have its own chains, login and streaming body limit.
const featureChainMinor = 40

// guardFilters holds the filters that are the same in all chains, by name.
var guardFilters = sync.OnceValue(func() map[string]*hcmv3.HttpFilter {
	// An older Envoy skips an optional filter, but can parse it from JSON only as a TypedStruct.
	chain := packValid(&xdstypev3.TypedStruct{TypeUrl: typePrefix + string(proto.MessageName(&chainv3.FilterChainConfig{}))})
	rules, mutation := packValid(&rbacv3.RBAC{}), packValid(&mutationv3.HeaderMutation{})
	out := map[string]*hcmv3.HttpFilter{}
	configs := map[string]*anypb.Any{
		markFilter: packValid(&statev3.Config{}), addressFilter: rules, rangesFilter: rules, identityFilter: mutation,
		bodyFilter: withMatcher(&compositev3.Composite{}, nil), beforeFilter: chain, loginFilter: packValid(&oauthv3.OAuth2{}), claimsFilter: rules,
		chainFilter: chain, sessionFilter: packValid(&sessionv3.StatefulSession{}), hideFilter: mutation, checkFilter: rules,
		hasLoginFilter: passedFilter(loginFilter).TypedConfig,
		lengthFilter:   packValid(&faultv3.HTTPFault{}), reconnectFilter: reconnectConfig(), counterHeadersFilter: counterHeadersConfig(),
	}
	for _, name := range routeSlots {
		configs[name] = configs[bodyFilter]
	}
	for name := range dynamicSlots {
		configs[name] = packValid(&compositev3.Composite{})
	}
	for name, config := range configs {
		out[name] = disabledFilter(name, config)
		out[name].IsOptional = config == chain
	}
	return out
})

func disabledFilter(name string, config *anypb.Any) *hcmv3.HttpFilter {
	return &hcmv3.HttpFilter{Name: name, Disabled: true, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: config}}
}

// listenerFilters returns the filters that go first, before the global rate limit, and last.
func (s *scope) listenerFilters() (first, middle, last []*hcmv3.HttpFilter) {
	fixed := guardFilters()
	login := fixed[loginFilter]
	if x := s.login(); x != nil {
		login = disabledFilter(loginFilter, x.config)
	}
	named := func(names ...string) (list []*hcmv3.HttpFilter) {
		for _, name := range names {
			list = append(list, fixed[name])
		}
		return list
	}
	slots := func(ids ...slotID) (list []*hcmv3.HttpFilter) {
		for _, id := range ids {
			list = append(list, fixed[id.filterName()])
		}
		return list
	}
	first = named(reconnectFilter, markFilter, addressFilter, rangesFilter, identityFilter)
	middle = slices.Concat(
		named(counterHeadersFilter), slots(slotClientLimit, slotClientCounter),
		named(bodyFilter, beforeFilter),
		named(loginRouteSlots...), []*hcmv3.HttpFilter{login}, slots(slotAfterLogin),
		slots(slotJWT), named(claimsFilter),
		slots(slotStep0, slotStep1, slotStep2), named(stepRouteSlots...),
		named(chainFilter, sessionFilter),
		slots(slotLimit, slotCounter))
	return first, middle, named(hideFilter, checkFilter)
}

// enabled is the setting that enables a filter without configuring it.
var enabled = sync.OnceValue(func() *anypb.Any { return packValid(&routev3.FilterConfig{Config: &anypb.Any{}}) })

// switchedOff returns the setting that cancels an inherited one.
func switchedOff(filter string) *anypb.Any {
	if filter == checkFilter {
		return packValid(&rbacv3.RBACPerRoute{})
	}
	return packValid(&routev3.FilterConfig{Disabled: true})
}

func markSetting(marks map[string]string) *anypb.Any {
	m := &statev3.Config{}
	for _, key := range sortedKeys(marks) {
		text := &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: marks[key]}}
		m.OnRequestHeaders = append(m.OnRequestHeaders, &statevaluev3.FilterStateValue{
			Key: &statevaluev3.FilterStateValue_ObjectKey{ObjectKey: key}, FactoryKey: "envoy.string",
			Value: &statevaluev3.FilterStateValue_FormatString{FormatString: &corev3.SubstitutionFormatString{
				Format: &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: text},
			}},
		})
	}
	return packValid(m)
}

// hasPassed is the condition that the first matching route has the feature.
func hasPassed(id string) *configv3.Principal {
	m := &matcherv3.FilterStateMatcher{Key: passedKey, Matcher: &matcherv3.FilterStateMatcher_StringMatch{StringMatch: containing(id)}}
	return &configv3.Principal{Identifier: &configv3.Principal_FilterState{FilterState: m}}
}

// passedFilter records that a request has passed one of the route's own chains.
func passedFilter(chain string) *corev3.TypedExtensionConfig {
	value := &structpb.Struct{Fields: map[string]*structpb.Value{chain: structpb.NewBoolValue(true)}}
	config := &metadatav3.Config{Metadata: []*metadatav3.Metadata{{MetadataNamespace: chainFilter, AllowOverwrite: true, Value: value}}}
	return &corev3.TypedExtensionConfig{Name: featurePrefix + "passed", TypedConfig: packValid(config)}
}

func packChain(filters []*corev3.TypedExtensionConfig, f *fieldErrors) *anypb.Any {
	config := f.pack(chainFilter, &chainv3.FilterChainConfigPerRoute{FilterChain: &chainv3.FilterChain{Filters: filters}})
	return f.pack(chainFilter, &routev3.FilterConfig{Config: config, IsOptional: true})
}

func removals(headers []string) *mutationv3.Mutations {
	out := &mutationv3.Mutations{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(headers))) {
		out.RequestMutations = append(out.RequestMutations, &rulesv3.HeaderMutation{Action: &rulesv3.HeaderMutation_Remove{Remove: name}})
	}
	return out
}

// allowOnly returns a filter that denies requests with 403 unless they meet one of the conditions.
func allowOnly(conditions ...*configv3.Principal) *rbacv3.RBAC {
	return &rbacv3.RBAC{Rules: &configv3.RBAC{Policies: policy("route", conditions)}}
}

func allOf(conditions []*configv3.Principal) *configv3.Principal {
	if len(conditions) == 1 {
		return conditions[0]
	}
	return &configv3.Principal{Identifier: &configv3.Principal_AndIds{AndIds: &configv3.Principal_Set{Ids: conditions}}}
}

func not(condition *configv3.Principal) *configv3.Principal {
	return &configv3.Principal{Identifier: &configv3.Principal_NotId{NotId: condition}}
}

var anyValue = &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_PresentMatch{PresentMatch: true}}

// hasMetadata is a condition on the request's dynamic metadata.
func hasMetadata(namespace string, path []string, value *matcherv3.ValueMatcher) *configv3.Principal {
	m := &matcherv3.MetadataMatcher{Filter: namespace, Value: value}
	for _, key := range path {
		m.Path = append(m.Path, &matcherv3.MetadataMatcher_PathSegment{Segment: &matcherv3.MetadataMatcher_PathSegment_Key{Key: key}})
	}
	return &configv3.Principal{Identifier: &configv3.Principal_SourcedMetadata{SourcedMetadata: &configv3.SourcedMetadata{MetadataMatcher: m}}}
}

func exactly(text string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: text}}
}
