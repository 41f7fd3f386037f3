package build

import (
	"strings"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	skipv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/matcher/action/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	ipv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/ip/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/metadata/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
)

// Envoy's matching API decides whether a filter runs, which filter a composite filter runs, and which chain serves a connection.

type (
	Predicate    = xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate
	FieldMatcher = xdsmatcherv3.Matcher_MatcherList_FieldMatcher
	// Condition is a Predicate, or a combination of other Conditions.
	Condition = xdsmatcherv3.Matcher_MatcherList_Predicate
)

// WithMatcher returns a filter that runs as the matcher decides.
func WithMatcher(filter checks.Validated, m *xdsmatcherv3.Matcher) *anypb.Any {
	return Pack(&matchingv3.ExtensionWithMatcher{ExtensionConfig: &corev3.TypedExtensionConfig{Name: "filter", TypedConfig: Pack(filter)}, XdsMatcher: m})
}

func MatchAction(action checks.Validated) *xdsmatcherv3.Matcher_OnMatch {
	config := &xdscorev3.TypedExtensionConfig{Name: "action", TypedConfig: Pack(action)}
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: config}}
}

// Execute makes a composite filter run a filter.
func Execute(name string, config *anypb.Any) *xdsmatcherv3.Matcher_OnMatch {
	return MatchAction(&compositev3.ExecuteFilterAction{TypedConfig: &corev3.TypedExtensionConfig{Name: name, TypedConfig: config}})
}

// editExecuted edits the filter of an action from execute. It ignores other actions.
func editExecuted(config *xdscorev3.TypedExtensionConfig, edit func(*corev3.TypedExtensionConfig)) {
	if action := new(compositev3.ExecuteFilterAction); config.TypedConfig.UnmarshalTo(action) == nil && action.TypedConfig != nil {
		edit(action.TypedConfig)
		config.TypedConfig = Pack(action)
	}
}

// EditFilters edits the filters of a matcher whose names have the prefix.
func EditFilters(m *xdsmatcherv3.Matcher, prefix string, edit func(*corev3.TypedExtensionConfig)) {
	eachAction(m, func(action *xdscorev3.TypedExtensionConfig) {
		editExecuted(action, func(x *corev3.TypedExtensionConfig) {
			if strings.HasPrefix(x.Name, prefix) {
				edit(x)
			}
		})
	})
}

func FilterStateInput(key string) *xdscorev3.TypedExtensionConfig {
	return &xdscorev3.TypedExtensionConfig{Name: "state", TypedConfig: Pack(&inputsv3.FilterStateInput{Key: key})}
}

func headerInput(name string) *xdscorev3.TypedExtensionConfig {
	return &xdscorev3.TypedExtensionConfig{Name: "header", TypedConfig: Pack(&matcherv3.HttpRequestHeaderMatchInput{HeaderName: name})}
}

func HeaderContains(name, text string) *Predicate {
	return ValueMatches(headerInput(name), &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Contains{Contains: text}})
}

// HeaderPresent is the condition that a request header has a value. The matching API has no test for presence.
func HeaderPresent(name string) *Predicate { return HeaderMatches(name, "[ -~]+") }

func HeaderEquals(name, value string) *Predicate {
	return ValueMatches(headerInput(name), &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Exact{Exact: value}})
}

// HeaderMatches is the condition that a regular expression matches the whole value of a request header.
func HeaderMatches(name, regex string) *Predicate {
	engine := &xdsmatcherv3.RegexMatcher_GoogleRe2{GoogleRe2: &xdsmatcherv3.RegexMatcher_GoogleRE2{}}
	pattern := &xdsmatcherv3.StringMatcher_SafeRegex{SafeRegex: &xdsmatcherv3.RegexMatcher{EngineType: engine, Regex: regex}}
	return ValueMatches(headerInput(name), &xdsmatcherv3.StringMatcher{MatchPattern: pattern})
}

// HeaderInRanges is the condition that a request header holds an address in one of the ranges.
func HeaderInRanges(name string, ranges []*corev3.CidrRange) *Predicate {
	return inRanges(headerInput(name), ranges)
}

// SourceInRanges is the condition that the source address of a connection or datagram is in one of the ranges.
func SourceInRanges(ranges []*corev3.CidrRange) *Predicate {
	return inRanges(&xdscorev3.TypedExtensionConfig{Name: "source", TypedConfig: Pack(&inputsv3.SourceIPInput{})}, ranges)
}

func inRanges(input *xdscorev3.TypedExtensionConfig, ranges []*corev3.CidrRange) *Predicate {
	matcher := &xdscorev3.TypedExtensionConfig{Name: "ranges", TypedConfig: Pack(&ipv3.Ip{CidrRanges: ranges, StatPrefix: "chancery"})}
	return &Predicate{Input: input, Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: matcher}}
}

// MetadataMatches is a condition on one key of the request's dynamic metadata.
func MetadataMatches(namespace, key string, value *matcherv3.ValueMatcher) *Predicate {
	segment := &inputsv3.DynamicMetadataInput_PathSegment{Segment: &inputsv3.DynamicMetadataInput_PathSegment_Key{Key: key}}
	input := &inputsv3.DynamicMetadataInput{Filter: namespace, Path: []*inputsv3.DynamicMetadataInput_PathSegment{segment}}
	return &Predicate{
		Input: &xdscorev3.TypedExtensionConfig{Name: "metadata", TypedConfig: Pack(input)},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{
			CustomMatch: &xdscorev3.TypedExtensionConfig{Name: "present", TypedConfig: Pack(&metadatav3.Metadata{Value: value})},
		},
	}
}

// NoneOf needs at least two conditions.
func NoneOf(conditions ...*Predicate) *xdsmatcherv3.Matcher_MatcherList_Predicate {
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{}
	for _, c := range conditions {
		list.Predicate = append(list.Predicate, When(c, nil).Predicate)
	}
	either := &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_OrMatcher{OrMatcher: list}}
	return &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: either}}
}

// Conjunction holds if all conditions hold. It needs at least one.
func Conjunction(conditions []*Condition) *Condition {
	if len(conditions) == 1 {
		return conditions[0] // Envoy rejects a list of one.
	}
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{Predicate: conditions}
	return &Condition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_AndMatcher{AndMatcher: list}}
}

// Negation holds unless the condition holds.
func Negation(c *Condition) *Condition {
	return &Condition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: c}}
}

func ValueMatches(input *xdscorev3.TypedExtensionConfig, value *xdsmatcherv3.StringMatcher) *Predicate {
	return &Predicate{Input: input, Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_ValueMatch{ValueMatch: value}}
}

// ExactMatch takes the action for the input's value, or else otherwise, which may be nil.
func ExactMatch(input *xdscorev3.TypedExtensionConfig, actions map[string]*xdsmatcherv3.Matcher_OnMatch, otherwise *xdsmatcherv3.Matcher_OnMatch) *xdsmatcherv3.Matcher {
	values := &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: actions}}
	tree := &xdsmatcherv3.Matcher_MatcherTree{Input: input, TreeType: values}
	return &xdsmatcherv3.Matcher{MatcherType: &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: tree}, OnNoMatch: otherwise}
}

// Skip is the action that skips the filter.
func Skip() *xdsmatcherv3.Matcher_OnMatch { return MatchAction(&skipv3.SkipFilter{}) }

// When returns a case for FirstMatch.
func When(condition *Predicate, action *xdsmatcherv3.Matcher_OnMatch) *FieldMatcher {
	single := &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: condition}
	return &FieldMatcher{Predicate: &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: single}, OnMatch: action}
}

// FirstMatch takes the action of the first case that matches, or else otherwise, which may be nil.
func FirstMatch(otherwise *xdsmatcherv3.Matcher_OnMatch, cases ...*FieldMatcher) *xdsmatcherv3.Matcher_OnMatch {
	list := &xdsmatcherv3.Matcher_MatcherList_{MatcherList: &xdsmatcherv3.Matcher_MatcherList{Matchers: cases}}
	return Nested(&xdsmatcherv3.Matcher{MatcherType: list, OnNoMatch: otherwise})
}

// Nested is the action that continues with another matcher.
func Nested(m *xdsmatcherv3.Matcher) *xdsmatcherv3.Matcher_OnMatch {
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
