package gatewayapi

import (
	"fmt"
	"regexp"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// grpcRule returns a GRPCRoute rule, its matches and the number of its backends.
func (t *translation) grpcRule(gateway *snapshot.Object, path string, from *gw.GRPCRouteRule) (*rule, []rankedMatch, int) {
	// gRPC clients see status 503 as UNAVAILABLE (GRPCRouteRule.backendRefs).
	r := &rule{path: path, noBackend: statusNoBackend}
	r.effect = t.filters(gateway, path, httpFilters(from.Filters), protocolGRPC)
	refs := make([]backendRef, len(from.BackendRefs))
	for i, b := range from.BackendRefs {
		refs[i] = backendRef{b.BackendRef, httpFilters(b.Filters)}
	}
	t.branches(gateway, r, refs, protocolGRPC)
	//lint:ignore SA1019 routes still use the field
	t.sessionPersistence(r, from.SessionPersistence)
	return r, t.grpcMatches(path, from), len(refs)
}

// httpFilters converts GRPCRoute filters to HTTPRoute filters.
func httpFilters(from []gw.GRPCRouteFilter) []gw.HTTPRouteFilter {
	out := make([]gw.HTTPRouteFilter, len(from))
	for i, f := range from {
		out[i] = gw.HTTPRouteFilter{
			Type:                   gw.HTTPRouteFilterType(f.Type),
			RequestHeaderModifier:  f.RequestHeaderModifier,
			ResponseHeaderModifier: f.ResponseHeaderModifier,
			RequestMirror:          f.RequestMirror,
			ExtensionRef:           f.ExtensionRef,
		}
	}
	return out
}

// grpcMatches translates the matches of a rule. A gRPC method becomes the path "/service/method".
func (t *translation) grpcMatches(path string, rule *gw.GRPCRouteRule) []rankedMatch {
	if len(rule.Matches) == 0 {
		return []rankedMatch{{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, rank: grpcRank("", "")}}
	}
	var out []rankedMatch
	for i := range rule.Matches {
		from := &rule.Matches[i]
		b := &matchBuilder{translation: t, path: fmt.Sprintf("%s.matches[%d]", path, i)}
		m := rankedMatch{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, rank: grpcRank("", ""), index: i}
		if from.Method != nil {
			m.match.PathKind, m.match.Path = b.method(from.Method)
			m.rank = grpcRank(value(from.Method.Service, ""), value(from.Method.Method, ""))
		}
		headers := make([]headerMatch, len(from.Headers))
		for j, h := range from.Headers {
			headers[j] = headerMatch{string(h.Name), string(value(h.Type, gw.GRPCHeaderMatchExact)), h.Value}
		}
		m.match.Headers = b.headers(headers, &m.rank)
		sortMatches(m.match.Headers)
		if !b.failed {
			out = append(out, m)
		}
	}
	return out
}

// method returns the path condition for a method match. An omitted service or method matches any name.
func (b *matchBuilder) method(from *gw.GRPCMethodMatch) (ir.PathKind, string) {
	service, method := value(from.Service, ""), value(from.Method, "")
	switch value(from.Type, gw.GRPCMethodMatchExact) {
	case gw.GRPCMethodMatchExact:
		if strings.ContainsAny(service+method, "/?# ") {
			message := fmt.Sprintf("%q is not a valid service or method name", service+"/"+method)
			b.fail(".method", message, "use names such as helloworld.Greeter and SayHello")
		}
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
			b.regex(field, expr)
			inner, ok := withoutAnchors(expr)
			if !ok {
				help := "remove ^ and $; the regular expression always matches the whole name"
				b.fail(field, fmt.Sprintf("%q has an anchor in the middle", expr), help)
			}
			return "(?:" + inner + ")"
		}
		whole := "/" + part(".method.service", service) + "/" + part(".method.method", method)
		if !b.failed {
			b.regex(".method", whole) // together, the parts can exceed the limit on size
		}
		return ir.PathRegex, whole
	}
	b.fail(".method.type", fmt.Sprintf("unknown type %q", *from.Type), "use Exact or RegularExpression")
	return ir.PathPrefix, "/"
}
