package envoy

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeMatch appends the condition of a route, a config.route.v3.RouteMatch.
func (w *encoding) routeMatch(n protowire.Number, m *ir.Match, f *fieldErrors) {
	at := w.begin(n)
	if m.IgnoreCase && m.PathKind != ir.PathRegex {
		w.boolValue(fieldMatchCaseSensitive, false)
	}
	if suffix, ok := strings.CutPrefix(m.Domain, "*"); ok && m.Headers[0].Kind == ir.ValueRegex {
		w.authorityContains(suffix) // Requests for other hosts then skip the regular expression.
	}
	for i := range m.Headers {
		w.headerMatcher(fieldMatchHeaders, &m.Headers[i], f)
	}
	for i := range m.Query {
		w.queryMatcher(fieldMatchQuery, &m.Query[i], f)
	}
	if m.Fraction != nil {
		w.message(fieldMatchFraction, runtimeFraction("match.runtime_fraction", m.Fraction, f))
	}
	switch m.PathKind {
	case ir.PathPrefix:
		w.explicitText(fieldMatchPrefix, m.Path)
	case ir.PathExact:
		w.explicitText(fieldMatchPath, m.Path)
	case ir.PathRegex:
		w.message(fieldMatchRegex, regex("match.safe_regex", m.Path, f))
	case ir.PathSegments:
		if p := strings.TrimRight(m.Path, "/"); p == "" {
			w.explicitText(fieldMatchPrefix, "/")
		} else {
			w.needsValidation = w.needsValidation || strings.ContainsAny(p, "?#") || len(p) < 2
			w.explicitText(fieldMatchSegments, p)
		}
	default:
		f.add(codeValue, "match", "path kind %q must be one of prefix, exact, regex, segments", m.PathKind)
	}
	w.end(at)
}

// headerMatcher appends a config.route.v3.HeaderMatcher.
func (w *encoding) headerMatcher(n protowire.Number, m *ir.ValueMatch, f *fieldErrors) {
	if !isToken(strings.TrimPrefix(m.Name, ":")) {
		f.add(codeHeaderName, "match.headers", "%q is not a valid header name", m.Name)
	}
	at := w.begin(n)
	w.required(fieldHeaderName, m.Name)
	w.flag(fieldHeaderInvert, m.Invert)
	if m.Kind == ir.ValuePresent {
		w.explicitNumber(fieldHeaderPresent, 1)
	} else {
		w.stringMatcher(fieldHeaderString, "match.headers", m, f)
	}
	w.end(at)
}

// authorityContains appends a header condition of a route.
func (w *encoding) authorityContains(text string) {
	header := w.begin(fieldMatchHeaders)
	w.required(fieldHeaderName, ":authority")
	matcher := w.begin(fieldHeaderString)
	w.flag(fieldStringIgnoreCase, true)
	w.explicitText(fieldStringContains, text)
	w.end(matcher)
	w.end(header)
}

// queryMatcher appends a config.route.v3.QueryParameterMatcher.
func (w *encoding) queryMatcher(n protowire.Number, m *ir.ValueMatch, f *fieldErrors) {
	if m.Invert {
		f.add(codeValue, "match.query_parameters", "parameter %q: Envoy cannot invert a query parameter match", m.Name)
	}
	at := w.begin(n)
	w.required(fieldQueryName, m.Name)
	w.needsValidation = w.needsValidation || len(m.Name) > maxParameter
	if m.Kind == ir.ValuePresent {
		w.explicitNumber(fieldQueryPresent, 1)
	} else {
		w.stringMatcher(fieldQueryString, "match.query_parameters", m, f)
	}
	w.end(at)
}

// maxParameter is the longest name of a query parameter that Envoy's protobuf rules allow, in bytes.
const maxParameter = 1024

// stringMatcher appends a type.matcher.v3.StringMatcher.
func (w *encoding) stringMatcher(n protowire.Number, path string, m *ir.ValueMatch, f *fieldErrors) {
	at := w.begin(n)
	w.flag(fieldStringIgnoreCase, m.IgnoreCase && m.Kind != ir.ValueRegex) // Envoy: "has no effect for the regex matcher".
	switch m.Kind {
	case ir.ValueExact:
		w.explicitText(fieldStringExact, m.Value)
	case ir.ValuePrefix:
		w.needsValidation = w.needsValidation || m.Value == ""
		w.explicitText(fieldStringPrefix, m.Value)
	case ir.ValueSuffix:
		w.needsValidation = w.needsValidation || m.Value == ""
		w.explicitText(fieldStringSuffix, m.Value)
	case ir.ValueRegex:
		w.message(fieldStringRegex, regex(path+".safe_regex", m.Value, f))
	default:
		f.add(codeValue, path, "value kind %q must be one of exact, regex, prefix, suffix, present", m.Kind)
	}
	w.end(at)
}

// regex builds a matcher and rejects a pattern that RE2 cannot parse. Envoy would reject the whole route configuration.
func regex(path, pattern string, f *fieldErrors) *matcherv3.RegexMatcher {
	parseRegex(path, pattern, f)
	return &matcherv3.RegexMatcher{Regex: pattern}
}

func runtimeFraction(path string, s *ir.Fraction, f *fieldErrors) *corev3.RuntimeFractionalPercent {
	p := &typev3.FractionalPercent{Numerator: s.Numerator}
	switch s.Denominator {
	case 100:
		p.Denominator = typev3.FractionalPercent_HUNDRED
	case 10_000:
		p.Denominator = typev3.FractionalPercent_TEN_THOUSAND
	case 1_000_000:
		p.Denominator = typev3.FractionalPercent_MILLION
	default:
		f.add(codeValue, path, "denominator %d must be one of 100, 10000, 1000000", s.Denominator)
	}
	if s.Denominator > 0 && s.Numerator > s.Denominator {
		f.add(codeValue, path, "%d of %d exceeds 100 percent", s.Numerator, s.Denominator)
	}
	return &corev3.RuntimeFractionalPercent{DefaultValue: p}
}
