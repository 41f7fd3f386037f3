package filters

import (
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"cel.dev/expr"
	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	xdstypev3 "github.com/cncf/xds/go/xds/type/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	customv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/custom_response/v3"
	copyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_to_metadata/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	localv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/custom_response/local_response_policy/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type matchCondition = xdsmatcherv3.Matcher_MatcherList_Predicate

// KeptHeadersFilter copies keptHeaders from a response to the metadata with the filter's name. A page starts with empty headers,
// and reads them there.
const KeptHeadersFilter = "chancery.kept"

// keptHeaders are those that a client needs to handle an error. Set-Cookie is missing, because Envoy would join several cookies with
// commas, and because gRPC access logs receive the metadata.
var keptHeaders = []string{
	"access-control-allow-credentials", "access-control-allow-origin", "access-control-expose-headers",
	"retry-after", "vary", "www-authenticate",
	"ratelimit-limit", "ratelimit-remaining", "ratelimit-reset", "x-envoy-ratelimited",
	"x-ratelimit-limit", "x-ratelimit-remaining", "x-ratelimit-reset",
}

// keepHeaders returns KeptHeadersFilter for a listener. A route with pages enables it.
var keepHeaders = sync.OnceValue(func() *hcmv3.HttpFilter {
	config := &copyv3.Config{}
	for _, name := range keptHeaders {
		entry := &copyv3.Config_KeyValuePair{MetadataNamespace: KeptHeadersFilter, Key: name}
		config.ResponseRules = append(config.ResponseRules, &copyv3.Config_Rule{Header: name, OnHeaderPresent: entry})
	}
	return build.DisabledFilter(KeptHeadersFilter, build.Pack(config))
})

// restoreHeaders returns the headers that a page adds. Envoy omits those without a value.
var restoreHeaders = sync.OnceValue(func() (headers []*corev3.HeaderValueOption) {
	for _, name := range keptHeaders {
		headers = append(headers, build.SetHeader(name, "%DYNAMIC_METADATA("+KeptHeadersFilter+":"+name+")%").GetAppend())
	}
	return headers
})

// hasPages reports whether the rules are the error pages of a RoutePolicy.
func hasPages(c *ir.ErrorResponses) bool {
	return slices.ContainsFunc(c.Rules, func(r ir.ErrorResponse) bool { return r.From != "" })
}

// routeResponses builds the setting of RouteResponseFilter, from a Mapping's overrides or the error pages of a RoutePolicy.
func routeResponses(c *ir.ErrorResponses, older bool, f *checks.Errors) *customv3.CustomResponse {
	if !hasPages(c) {
		return customResponse(c, f)
	}
	var cases []*build.FieldMatcher
	var statuses []uint32
	for i, page := range c.Rules {
		statuses = append(statuses, page.Status)
		if i+1 < len(c.Rules) && samePage(page, c.Rules[i+1]) {
			continue // The statuses of a page share one copy of its body.
		}
		response := localResponse(page, f)
		response.ResponseHeadersToAdd = append(response.ResponseHeadersToAdd, restoreHeaders()...)
		// preserve_response_code_details would keep the cause of the error, but Envoy 1.40 then corrupts long values in the access log.
		if !older {
			response.ResponseCodeDetailsAction = &localv3.LocalResponsePolicy_ResponseCodeDetails{ResponseCodeDetails: "error_page"}
		}
		action := &xdsmatcherv3.Matcher_OnMatch_Action{Action: &xdscorev3.TypedExtensionConfig{Name: "response", TypedConfig: f.Pack("custom_response_matcher", response)}}
		cases = append(cases, &build.FieldMatcher{Predicate: pageCondition(statuses, page.From), OnMatch: &xdsmatcherv3.Matcher_OnMatch{OnMatch: action}})
		statuses = nil
	}
	return &customv3.CustomResponse{CustomResponseMatcher: build.FirstMatch(nil, cases...).GetMatcher()}
}

func samePage(a, b ir.ErrorResponse) bool {
	a.Status = b.Status
	return reflect.DeepEqual(a, b)
}

// pageCondition compares the status first, so that a successful response does not evaluate the CEL expression.
func pageCondition(statuses []uint32, from string) *matchCondition {
	all := []*matchCondition{hasStatus(statuses)}
	switch from {
	case "Backend":
		all = append(all, isFromBackend())
	case "Gateway":
		all = append(all, build.Negation(isFromBackend()))
	}
	// A page would join several challenges into one header, or change the status, and a browser might then not ask for a password.
	if slices.Contains(statuses, http.StatusUnauthorized) {
		header := &xdscorev3.TypedExtensionConfig{Name: "header", TypedConfig: build.Pack(&matcherv3.HttpResponseHeaderMatchInput{HeaderName: "www-authenticate"})}
		basic := &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Prefix{Prefix: "basic"}, IgnoreCase: true}
		all = append(all, build.Negation(build.When(build.ValueMatches(header, basic), nil).Predicate))
	}
	return build.Conjunction(all)
}

func hasStatus(statuses []uint32) *matchCondition {
	input := &xdscorev3.TypedExtensionConfig{Name: "status", TypedConfig: build.Pack(&matcherv3.HttpResponseStatusCodeMatchInput{})}
	var conditions []*build.Predicate
	for _, status := range statuses {
		value := &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Exact{Exact: strconv.Itoa(int(status))}}
		conditions = append(conditions, build.ValueMatches(input, value))
	}
	return anyOf(conditions)
}

// anyOf needs at least one condition.
func anyOf(conditions []*build.Predicate) *matchCondition {
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{}
	for _, c := range conditions {
		list.Predicate = append(list.Predicate, build.When(c, nil).Predicate)
	}
	if len(conditions) == 1 {
		return list.Predicate[0]
	}
	return &matchCondition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_OrMatcher{OrMatcher: list}}
}

// isFromBackend is the CEL expression response.code_details == "via_upstream". Envoy 1.36 has no input for local replies.
var isFromBackend = sync.OnceValue(func() *matchCondition {
	response := &expr.Expr{Id: 1, ExprKind: &expr.Expr_IdentExpr{IdentExpr: &expr.Expr_Ident{Name: "response"}}}
	details := &expr.Expr{Id: 2, ExprKind: &expr.Expr_SelectExpr{SelectExpr: &expr.Expr_Select{Operand: response, Field: "code_details"}}}
	text := &expr.Constant{ConstantKind: &expr.Constant_StringValue{StringValue: "via_upstream"}}
	upstream := &expr.Expr{Id: 3, ExprKind: &expr.Expr_ConstExpr{ConstExpr: text}}
	equal := &expr.Expr{Id: 4, ExprKind: &expr.Expr_CallExpr{CallExpr: &expr.Expr_Call{Function: "_==_", Args: []*expr.Expr{details, upstream}}}}
	matcher := build.Pack(&xdsmatcherv3.CelMatcher{ExprMatch: &xdstypev3.CelExpression{CelExprParsed: &expr.ParsedExpr{Expr: equal}}})
	return build.When(&build.Predicate{
		Input:   &xdscorev3.TypedExtensionConfig{Name: "attributes", TypedConfig: build.Pack(&xdsmatcherv3.HttpAttributesCelMatchInput{})},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: &xdscorev3.TypedExtensionConfig{Name: "cel", TypedConfig: matcher}},
	}, nil).Predicate
})
