package envoy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

// Envoy's ServerNameMatcher is marked as work in progress and logs a warning for each entry, so this file uses the basic matchers.

const (
	// noChain is not the name of a filter chain, so Envoy closes a connection that selects it.
	noChain = "chancery.none"
	// maxSuffixList is the number of wildcards that are compared in turn. More are split into groups.
	maxSuffixList = 16
	// maxSuffixDepth keeps the nesting of those groups far below the limit of protobuf parsers.
	maxSuffixDepth = 8
)

// chainMatcher returns the equivalent of filter_chain_match for the chain names by match key. Envoy looks for the exact server name,
// then the longest wildcard, then chains without a server name. Only among those does it compare the transport protocol.
func chainMatcher(selected map[matchKey]string, quic bool) *xdsmatcherv3.Matcher {
	secure := "tls" // No other connection has a server name.
	if quic {
		secure = "quic"
	}
	type actions = map[string]*xdsmatcherv3.Matcher_OnMatch
	var result *xdsmatcherv3.Matcher_OnMatch
	byName, bySuffix, byTransport := actions{}, actions{}, actions{}
	for key, chain := range selected {
		transport, name := key.transport, key.serverName
		if name != "" {
			chain = cmp.Or(selected[matchKey{secure, name}], selected[matchKey{"", name}], noChain)
		}
		switch suffix, wildcard := strings.CutPrefix(name, "*"); {
		case wildcard:
			bySuffix[suffix] = selectChain(chain)
		case name != "":
			byName[name] = selectChain(chain)
		case transport != "":
			byTransport[transport] = selectChain(chain)
		default:
			result = selectChain(chain)
		}
	}
	input := func(m checks.Validated) *xdscorev3.TypedExtensionConfig {
		return &xdscorev3.TypedExtensionConfig{Name: "input", TypedConfig: build.Pack(m)}
	}
	serverName := input(&inputsv3.ServerNameInput{})
	if len(byTransport) > 0 {
		result = build.Nested(build.ExactMatch(input(&inputsv3.TransportProtocolInput{}), byTransport, result))
	}
	if len(bySuffix) > 0 {
		result = suffixTree{serverName, bySuffix}.match(slices.Sorted(maps.Keys(bySuffix)), "", result, maxSuffixDepth)
	}
	if len(byName) > 0 {
		result = build.Nested(build.ExactMatch(serverName, byName, result))
	}
	return cmp.Or(result.GetMatcher(), &xdsmatcherv3.Matcher{OnNoMatch: result})
}

func selectChain(name string) *xdsmatcherv3.Matcher_OnMatch {
	value := &anypb.Any{TypeUrl: wire.TypePrefix + "google.protobuf.StringValue", Value: new(checks.Errors).Marshal("", wrapperspb.String(name))}
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: &xdscorev3.TypedExtensionConfig{Name: "chain", TypedConfig: value}}}
}

// suffixTree builds a matcher that takes the action of the input's longest suffix.
type suffixTree struct {
	input   *xdscorev3.TypedExtensionConfig
	actions map[string]*xdsmatcherv3.Matcher_OnMatch
}

// match returns the matcher for suffixes that all end in common. It splits a long list by the last character in which they differ.
func (t suffixTree) match(suffixes []string, common string, otherwise *xdsmatcherv3.Matcher_OnMatch, depth int) *xdsmatcherv3.Matcher_OnMatch {
	var cases []*build.FieldMatcher
	if len(suffixes) <= maxSuffixList || depth == 0 {
		slices.SortStableFunc(suffixes, func(a, b string) int { return len(b) - len(a) })
		for _, suffix := range suffixes {
			cases = append(cases, build.When(t.endsIn(suffix), t.actions[suffix]))
		}
		return build.FirstMatch(otherwise, cases...)
	}
	groups := map[string][]string{}
	for _, suffix := range suffixes {
		_, size := utf8.DecodeLastRuneInString(strings.TrimSuffix(suffix, common))
		longer := suffix[len(suffix)-len(common)-size:]
		groups[longer] = append(groups[longer], suffix)
	}
	keys := slices.Sorted(maps.Keys(groups))
	if len(keys) == 1 {
		return t.match(suffixes, keys[0], otherwise, depth)
	}
	for _, longer := range keys {
		if longer != common {
			cases = append(cases, build.When(t.endsIn(longer), t.match(groups[longer], longer, cmp.Or(t.actions[common], otherwise), depth-1)))
		}
	}
	if action := t.actions[common]; action != nil {
		cases = append(cases, build.When(t.endsIn(common), action))
	}
	return build.FirstMatch(otherwise, cases...)
}

func (t suffixTree) endsIn(suffix string) *build.Predicate {
	return build.ValueMatches(t.input, &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Suffix{Suffix: suffix}})
}
