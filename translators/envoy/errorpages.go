package envoy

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
	customv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/custom_response/v3"
	localv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/custom_response/local_response_policy/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type matchCondition = xdsmatcherv3.Matcher_MatcherList_Predicate

// routeResponses builds the setting of routeResponseFilter, from a Mapping's overrides or the error pages of a RoutePolicy.
func routeResponses(c *ir.ErrorResponses, older bool, f *checks.Errors) *customv3.CustomResponse {
	if !slices.ContainsFunc(c.Rules, func(r ir.ErrorResponse) bool { return r.From != "" }) {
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
		all = append(all, negated(isFromBackend()))
	}
	// A page drops the headers of the response, and without this one a browser does not ask for a password.
	if slices.Contains(statuses, http.StatusUnauthorized) {
		header := &xdscorev3.TypedExtensionConfig{Name: "header", TypedConfig: build.Pack(&matcherv3.HttpResponseHeaderMatchInput{HeaderName: "www-authenticate"})}
		basic := &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Prefix{Prefix: "basic"}, IgnoreCase: true}
		all = append(all, negated(build.When(build.ValueMatches(header, basic), nil).Predicate))
	}
	if len(all) == 1 {
		return all[0]
	}
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{Predicate: all}
	return &matchCondition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_AndMatcher{AndMatcher: list}}
}

func hasStatus(statuses []uint32) *matchCondition {
	input := &xdscorev3.TypedExtensionConfig{Name: "status", TypedConfig: build.Pack(&matcherv3.HttpResponseStatusCodeMatchInput{})}
	list := &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{}
	for _, status := range statuses {
		value := &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Exact{Exact: strconv.Itoa(int(status))}}
		list.Predicate = append(list.Predicate, build.When(build.ValueMatches(input, value), nil).Predicate)
	}
	if len(statuses) == 1 {
		return list.Predicate[0]
	}
	return &matchCondition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_OrMatcher{OrMatcher: list}}
}

func negated(c *matchCondition) *matchCondition {
	return &matchCondition{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: c}}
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
