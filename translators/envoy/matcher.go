package envoy

import (
	"strings"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	skipv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/matcher/action/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/metadata/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"
)

// Envoy's matching API decides whether a filter runs, which filter a composite filter runs, and which chain serves a connection.

type (
	predicate    = xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate
	fieldMatcher = xdsmatcherv3.Matcher_MatcherList_FieldMatcher
)

// withMatcher returns a filter that runs as the matcher decides.
func withMatcher(filter validated, m *xdsmatcherv3.Matcher) *anypb.Any {
	return packValid(&matchingv3.ExtensionWithMatcher{ExtensionConfig: &corev3.TypedExtensionConfig{Name: "filter", TypedConfig: packValid(filter)}, XdsMatcher: m})
}

func matchAction(action validated) *xdsmatcherv3.Matcher_OnMatch {
	config := &xdscorev3.TypedExtensionConfig{Name: "action", TypedConfig: packValid(action)}
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: config}}
}

// execute makes a composite filter run a filter.
func execute(name string, config *anypb.Any) *xdsmatcherv3.Matcher_OnMatch {
	return matchAction(&compositev3.ExecuteFilterAction{TypedConfig: &corev3.TypedExtensionConfig{Name: name, TypedConfig: config}})
}

// editExecuted edits the filter of an action from execute. It ignores other actions.
func editExecuted(config *xdscorev3.TypedExtensionConfig, edit func(*corev3.TypedExtensionConfig)) {
	if action := new(compositev3.ExecuteFilterAction); config.TypedConfig.UnmarshalTo(action) == nil && action.TypedConfig != nil {
		edit(action.TypedConfig)
		config.TypedConfig = packValid(action)
	}
}

// editFilters edits the filters of a matcher whose names have the prefix.
func editFilters(m *xdsmatcherv3.Matcher, prefix string, edit func(*corev3.TypedExtensionConfig)) {
	eachAction(m, func(action *xdscorev3.TypedExtensionConfig) {
		editExecuted(action, func(x *corev3.TypedExtensionConfig) {
			if strings.HasPrefix(x.Name, prefix) {
				edit(x)
			}
		})
	})
}

func filterStateInput(key string) *xdscorev3.TypedExtensionConfig {
	return &xdscorev3.TypedExtensionConfig{Name: "state", TypedConfig: packValid(&inputsv3.FilterStateInput{Key: key})}
}

func headerInput(name string) *xdscorev3.TypedExtensionConfig {
	return &xdscorev3.TypedExtensionConfig{Name: "header", TypedConfig: packValid(&matcherv3.HttpRequestHeaderMatchInput{HeaderName: name})}
}

func headerContains(name, text string) *predicate {
	return valueMatches(headerInput(name), &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Contains{Contains: text}})
}

// headerPresent is the condition that a request header has a value. The matching API has no test for presence.
func headerPresent(name string) *predicate {
	engine := &xdsmatcherv3.RegexMatcher_GoogleRe2{GoogleRe2: &xdsmatcherv3.RegexMatcher_GoogleRE2{}}
	pattern := &xdsmatcherv3.StringMatcher_SafeRegex{SafeRegex: &xdsmatcherv3.RegexMatcher{EngineType: engine, Regex: "[ -~]+"}}
	return valueMatches(headerInput(name), &xdsmatcherv3.StringMatcher{MatchPattern: pattern})
}

// metadataMatches is a condition on one key of the request's dynamic metadata.
func metadataMatches(namespace, key string, value *matcherv3.ValueMatcher) *predicate {
	segment := &inputsv3.DynamicMetadataInput_PathSegment{Segment: &inputsv3.DynamicMetadataInput_PathSegment_Key{Key: key}}
	input := &inputsv3.DynamicMetadataInput{Filter: namespace, Path: []*inputsv3.DynamicMetadataInput_PathSegment{segment}}
	return &predicate{
		Input: &xdscorev3.TypedExtensionConfig{Name: "metadata", TypedConfig: packValid(input)},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{
			CustomMatch: &xdscorev3.TypedExtensionConfig{Name: "present", TypedConfig: packValid(&metadatav3.Metadata{Value: value})},
		},
	}
}

// noneOf needs at least two conditions.
func noneOf(conditions ...*predicate) *xdsmatcherv3.Matcher_MatcherList_Predicate {
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{}
	for _, c := range conditions {
		list.Predicate = append(list.Predicate, when(c, nil).Predicate)
	}
	either := &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_OrMatcher{OrMatcher: list}}
	return &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: either}}
}

func valueMatches(input *xdscorev3.TypedExtensionConfig, value *xdsmatcherv3.StringMatcher) *predicate {
	return &predicate{Input: input, Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_ValueMatch{ValueMatch: value}}
}

// exactMatch takes the action for the input's value, or else otherwise, which may be nil.
func exactMatch(input *xdscorev3.TypedExtensionConfig, actions map[string]*xdsmatcherv3.Matcher_OnMatch, otherwise *xdsmatcherv3.Matcher_OnMatch) *xdsmatcherv3.Matcher {
	values := &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: actions}}
	tree := &xdsmatcherv3.Matcher_MatcherTree{Input: input, TreeType: values}
	return &xdsmatcherv3.Matcher{MatcherType: &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: tree}, OnNoMatch: otherwise}
}

func skip() *xdsmatcherv3.Matcher_OnMatch { return matchAction(&skipv3.SkipFilter{}) }

func when(condition *predicate, action *xdsmatcherv3.Matcher_OnMatch) *fieldMatcher {
	single := &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: condition}
	return &fieldMatcher{Predicate: &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: single}, OnMatch: action}
}

// firstMatch takes the action of the first case that matches, or else otherwise, which may be nil.
func firstMatch(otherwise *xdsmatcherv3.Matcher_OnMatch, cases ...*fieldMatcher) *xdsmatcherv3.Matcher_OnMatch {
	list := &xdsmatcherv3.Matcher_MatcherList_{MatcherList: &xdsmatcherv3.Matcher_MatcherList{Matchers: cases}}
	return nested(&xdsmatcherv3.Matcher{MatcherType: list, OnNoMatch: otherwise})
}

func nested(m *xdsmatcherv3.Matcher) *xdsmatcherv3.Matcher_OnMatch {
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Matcher{Matcher: m}}
}

// eachAction calls do for every action of a matcher, which may be nil.
func eachAction(m *xdsmatcherv3.Matcher, do func(*xdscorev3.TypedExtensionConfig)) {
	if m == nil {
		return
	}
	visit := func(next *xdsmatcherv3.Matcher_OnMatch) {
		if action := next.GetAction(); action != nil {
			do(action)
		}
		eachAction(next.GetMatcher(), do)
	}
	for _, next := range m.GetMatcherTree().GetExactMatchMap().GetMap() {
		visit(next)
	}
	for _, c := range m.GetMatcherList().GetMatchers() {
		visit(c.OnMatch)
	}
	visit(m.OnNoMatch)
}
