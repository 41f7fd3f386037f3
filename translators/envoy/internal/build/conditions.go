package build

import (
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
)

// Policy returns one RBAC policy for the requests that meet any of the conditions.
func Policy(name string, clients []*configv3.Principal) map[string]*configv3.Policy {
	return map[string]*configv3.Policy{name: {
		Permissions: []*configv3.Permission{{Rule: &configv3.Permission_Any{Any: true}}}, Principals: clients,
	}}
}

func AnyOf(clients []*configv3.Principal) *configv3.Principal {
	return &configv3.Principal{Identifier: &configv3.Principal_OrIds{OrIds: &configv3.Principal_Set{Ids: clients}}}
}

// ExactIgnoreCase returns a case-insensitive exact matcher for a list of header names or media types.
func ExactIgnoreCase(list []string) *matcherv3.ListStringMatcher {
	if len(list) == 0 {
		return nil
	}
	out := &matcherv3.ListStringMatcher{}
	for _, n := range list {
		out.Patterns = append(out.Patterns, &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: n}, IgnoreCase: true})
	}
	return out
}

// AllowOnly returns a filter that denies requests with 403 unless they meet one of the conditions.
func AllowOnly(conditions ...*configv3.Principal) *rbacv3.RBAC {
	return &rbacv3.RBAC{Rules: &configv3.RBAC{Policies: Policy("route", conditions)}}
}

func AllOf(conditions []*configv3.Principal) *configv3.Principal {
	if len(conditions) == 1 {
		return conditions[0]
	}
	return &configv3.Principal{Identifier: &configv3.Principal_AndIds{AndIds: &configv3.Principal_Set{Ids: conditions}}}
}

func Not(condition *configv3.Principal) *configv3.Principal {
	return &configv3.Principal{Identifier: &configv3.Principal_NotId{NotId: condition}}
}

// AnyValue matches metadata that is present.
var AnyValue = &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_PresentMatch{PresentMatch: true}}

// HasMetadata is a condition on the request's dynamic metadata.
func HasMetadata(namespace string, path []string, value *matcherv3.ValueMatcher) *configv3.Principal {
	m := &matcherv3.MetadataMatcher{Filter: namespace, Value: value}
	for _, key := range path {
		m.Path = append(m.Path, &matcherv3.MetadataMatcher_PathSegment{Segment: &matcherv3.MetadataMatcher_PathSegment_Key{Key: key}})
	}
	return &configv3.Principal{Identifier: &configv3.Principal_SourcedMetadata{SourcedMetadata: &configv3.SourcedMetadata{MetadataMatcher: m}}}
}

// HasHeader is a condition on a request header. A request without the header does not meet it.
func HasHeader(name string, value *matcherv3.StringMatcher) *configv3.Principal {
	header := &routev3.HeaderMatcher{Name: name, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: value}}
	return &configv3.Principal{Identifier: &configv3.Principal_Header{Header: header}}
}

func Exactly(text string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: text}}
}

// Regex builds a matcher and rejects a pattern that RE2 cannot parse. Envoy would reject the whole route configuration.
func Regex(path, pattern string, f *checks.Errors) *matcherv3.RegexMatcher {
	checks.ParseRegex(path, pattern, f)
	return &matcherv3.RegexMatcher{Regex: pattern}
}

func Containing(text string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Contains{Contains: text}}
}
