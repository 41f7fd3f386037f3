package encode

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeMatch appends the condition of a route, a config.route.v3.RouteMatch.
func (w *Writer) routeMatch(n protowire.Number, m *ir.Match, f *checks.Errors) {
	at := w.Begin(n)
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
		w.message(fieldMatchRegex, build.Regex("match.safe_regex", m.Path, f))
	case ir.PathSegments:
		if p := strings.TrimRight(m.Path, "/"); p == "" {
			w.explicitText(fieldMatchPrefix, "/")
		} else {
			w.needsValidation = w.needsValidation || strings.ContainsAny(p, "?#") || len(p) < 2
			w.explicitText(fieldMatchSegments, p)
		}
	default:
		f.Add(checks.CodeValue, "match", "path kind %q must be one of prefix, exact, regex, segments", m.PathKind)
	}
	w.End(at)
}

// headerMatcher appends a config.route.v3.HeaderMatcher.
func (w *Writer) headerMatcher(n protowire.Number, m *ir.ValueMatch, f *checks.Errors) {
	if !checks.IsToken(strings.TrimPrefix(m.Name, ":")) {
		f.Add(checks.CodeHeaderName, "match.headers", "%q is not a valid header name", m.Name)
	}
	at := w.Begin(n)
	w.required(fieldHeaderName, m.Name)
	w.flag(fieldHeaderInvert, m.Invert)
	if m.Kind == ir.ValuePresent {
		w.explicitNumber(fieldHeaderPresent, 1)
	} else {
		w.stringMatcher(fieldHeaderString, "match.headers", m, f)
	}
	w.End(at)
}

// authorityContains appends a header condition of a route.
func (w *Writer) authorityContains(text string) {
	header := w.Begin(fieldMatchHeaders)
	w.required(fieldHeaderName, ":authority")
	matcher := w.Begin(fieldHeaderString)
	w.flag(fieldStringIgnoreCase, true)
	w.explicitText(fieldStringContains, text)
	w.End(matcher)
	w.End(header)
}

// queryMatcher appends a config.route.v3.QueryParameterMatcher.
func (w *Writer) queryMatcher(n protowire.Number, m *ir.ValueMatch, f *checks.Errors) {
	if m.Invert {
		f.Add(checks.CodeValue, "match.query_parameters", "parameter %q: Envoy cannot invert a query parameter match", m.Name)
	}
	at := w.Begin(n)
	w.required(fieldQueryName, m.Name)
	w.needsValidation = w.needsValidation || len(m.Name) > maxParameter
	if m.Kind == ir.ValuePresent {
		w.explicitNumber(fieldQueryPresent, 1)
	} else {
		w.stringMatcher(fieldQueryString, "match.query_parameters", m, f)
	}
	w.End(at)
}

// maxParameter is the longest name of a query parameter that Envoy's protobuf rules allow, in bytes.
const maxParameter = 1024

// stringMatcher appends a type.matcher.v3.StringMatcher.
func (w *Writer) stringMatcher(n protowire.Number, path string, m *ir.ValueMatch, f *checks.Errors) {
	at := w.Begin(n)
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
		w.message(fieldStringRegex, build.Regex(path+".safe_regex", m.Value, f))
	default:
		f.Add(checks.CodeValue, path, "value kind %q must be one of exact, regex, prefix, suffix, present", m.Kind)
	}
	w.End(at)
}

func runtimeFraction(path string, s *ir.Fraction, f *checks.Errors) *corev3.RuntimeFractionalPercent {
	p := &typev3.FractionalPercent{Numerator: s.Numerator}
	switch s.Denominator {
	case 100:
		p.Denominator = typev3.FractionalPercent_HUNDRED
	case 10_000:
		p.Denominator = typev3.FractionalPercent_TEN_THOUSAND
	case 1_000_000:
		p.Denominator = typev3.FractionalPercent_MILLION
	default:
		f.Add(checks.CodeValue, path, "denominator %d must be one of 100, 10000, 1000000", s.Denominator)
	}
	if s.Denominator > 0 && s.Numerator > s.Denominator {
		f.Add(checks.CodeValue, path, "%d of %d exceeds 100 percent", s.Numerator, s.Denominator)
	}
	return &corev3.RuntimeFractionalPercent{DefaultValue: p}
}
