package gatewayapi

import (
	"fmt"
	"regexp"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (l *translation) grpcRule(g *snapshot.Object, path string, from *gw.GRPCRouteRule) (*rule, []rankedMatch, int) {
	// gRPC clients see status 503 as UNAVAILABLE (GRPCRouteRule.backendRefs).
	r := &rule{path: path, noBackend: statusNoBackend, effect: l.filters(g, path, httpFilters(from.Filters), protocolGRPC)}
	refs := make([]backendRef, len(from.BackendRefs))
	for i, b := range from.BackendRefs {
		refs[i] = backendRef{b.BackendRef, httpFilters(b.Filters)}
	}
	l.branches(g, r, refs, protocolGRPC)
	l.sessionPersistence(r, from.SessionPersistence)
	return r, l.grpcMatches(path, from), len(refs)
}

// httpFilters converts GRPCRoute filters to HTTPRoute filters.
func httpFilters(from []gw.GRPCRouteFilter) []gw.HTTPRouteFilter {
	out := make([]gw.HTTPRouteFilter, len(from))
	for i, f := range from {
		out[i] = gw.HTTPRouteFilter{
			Type: gw.HTTPRouteFilterType(f.Type), RequestHeaderModifier: f.RequestHeaderModifier, ResponseHeaderModifier: f.ResponseHeaderModifier,
			RequestMirror: f.RequestMirror, ExtensionRef: f.ExtensionRef,
		}
	}
	return out
}

// grpcMatches translates the matches of a rule. A gRPC method becomes the path "/service/method".
func (l *translation) grpcMatches(path string, rule *gw.GRPCRouteRule) []rankedMatch {
	if len(rule.Matches) == 0 {
		return []rankedMatch{{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}}}
	}
	var out []rankedMatch
	for i := range rule.Matches {
		from := &rule.Matches[i]
		c := &matchBuilder{l: l, path: fmt.Sprintf("%s.matches[%d]", path, i)}
		m := rankedMatch{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}}
		if from.Method != nil {
			m.match.PathKind, m.match.Path = c.method(from.Method)
			m.rank[0], m.rank[1] = uint32(len(value(from.Method.Service, ""))), uint32(len(value(from.Method.Method, "")))
		}
		headers := make([]condition, len(from.Headers))
		for j, h := range from.Headers {
			headers[j] = condition{string(h.Name), string(value(h.Type, gw.GRPCHeaderMatchExact)), h.Value}
		}
		m.match.Headers = c.headers(headers, &m.rank)
		sortMatches(m.match.Headers)
		if !c.failed {
			out = append(out, m)
		}
	}
	return out
}

// method returns the path condition for a method match. An omitted service or method matches any name.
func (c *matchBuilder) method(from *gw.GRPCMethodMatch) (ir.PathKind, string) {
	service, method := value(from.Service, ""), value(from.Method, "")
	if strings.ContainsAny(service+method, "/?# ") && value(from.Type, gw.GRPCMethodMatchExact) == gw.GRPCMethodMatchExact {
		c.fail(".method", fmt.Sprintf("%q is not a valid service or method name", service+"/"+method), "use names such as helloworld.Greeter and SayHello")
	}
	switch value(from.Type, gw.GRPCMethodMatchExact) {
	case gw.GRPCMethodMatchExact:
		switch {
		case service != "" && method != "":
			return ir.PathExact, "/" + service + "/" + method
		case service != "":
			return ir.PathPrefix, "/" + service + "/"
		case method != "":
			return ir.PathRegex, "/[^/]+/" + regexp.QuoteMeta(method)
		}
		return ir.PathPrefix, "/"
	case gw.GRPCMethodMatchRegularExpression:
		part := func(field, expr string) string {
			if expr == "" {
				return "[^/]+"
			}
			c.regex(field, expr)
			inner, ok := withoutAnchors(expr)
			if !ok {
				c.fail(field, fmt.Sprintf("%q has an anchor in the middle", expr), "remove ^ and $; the regular expression always matches the whole name")
			}
			return "(?:" + inner + ")"
		}
		whole := "/" + part(".method.service", service) + "/" + part(".method.method", method)
		if !c.failed {
			c.regex(".method", whole)
		}
		return ir.PathRegex, whole
	}
	c.fail(".method.type", fmt.Sprintf("unknown type %q", *from.Type), "use Exact or RegularExpression")
	return ir.PathPrefix, "/"
}
