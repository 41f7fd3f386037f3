package gatewayapi

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rankedMatch is one translated match of a rule, with its precedence.
type rankedMatch struct {
	match ir.Match
	rank  rank
	// prefix is the path that ReplacePrefixMatch replaces. It is nil unless the match has the type PathPrefix.
	prefix *string
	// index is the position in the rule's matches.
	index int
}

// httpMatches translates the matches of a rule. It omits an invalid match, which no request could satisfy.
func (t *translation) httpMatches(path string, rule *gw.HTTPRouteRule) []rankedMatch {
	if len(rule.Matches) == 0 {
		return []rankedMatch{{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, rank: rank{rankPathLength: 1}, prefix: new("")}}
	}
	var out []rankedMatch
	for i := range rule.Matches {
		if m := t.httpMatch(fmt.Sprintf("%s.matches[%d]", path, i), &rule.Matches[i]); m != nil {
			m.index = i
			out = append(out, *m)
		}
	}
	return out
}

// httpMatch translates one match. It returns nil if the match is invalid.
func (t *translation) httpMatch(path string, from *gw.HTTPRouteMatch) *rankedMatch {
	b := &matchBuilder{translation: t, path: path}
	m := &rankedMatch{}
	b.setPath(m, value(from.Path, gw.HTTPPathMatch{}))
	if from.Method != nil {
		if !slices.Contains(methods, *from.Method) {
			const help = "use GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE or PATCH"
			b.fail(".method", fmt.Sprintf("%q is not a valid method", *from.Method), help)
		}
		m.rank[rankHasMethod] = 1
		m.match.Headers = append(m.match.Headers, ir.ValueMatch{Name: ":method", Kind: ir.ValueExact, Value: string(*from.Method)})
	}
	headers := make([]headerMatch, len(from.Headers))
	for i, h := range from.Headers {
		headers[i] = headerMatch{string(h.Name), string(value(h.Type, gw.HeaderMatchExact)), h.Value}
	}
	m.match.Headers = append(m.match.Headers, b.headers(headers, &m.rank)...)
	sortMatches(m.match.Headers)
	m.match.Query = b.queryParams(from.QueryParams, &m.rank)
	sortMatches(m.match.Query)
	if b.failed {
		return nil
	}
	return m
}

// setPath translates a path match and updates the rank. An exact path precedes a regular expression, which precedes a prefix.
func (b *matchBuilder) setPath(m *rankedMatch, from gw.HTTPPathMatch) {
	text := value(from.Value, "/")
	kind := value(from.Type, gw.PathMatchPathPrefix)
	switch kind {
	case gw.PathMatchExact:
		m.match.PathKind, m.match.Path = ir.PathExact, text
		m.rank[rankPathType] = 2
	case gw.PathMatchRegularExpression:
		m.match.PathKind, m.match.Path = ir.PathRegex, text
		m.rank[rankPathType] = 1
		b.regex(".path.value", text)
	case gw.PathMatchPathPrefix:
		// A prefix matches whole segments: /api matches /api/v1, but not /apiary.
		prefix := strings.TrimRight(text, "/")
		m.match.PathKind, m.match.Path = ir.PathSegments, prefix
		if prefix == "" {
			m.match.PathKind, m.match.Path = ir.PathPrefix, "/"
		}
		m.prefix = &prefix
	default:
		b.fail(".path.type", fmt.Sprintf("unknown type %q", kind), "use Exact, PathPrefix or RegularExpression")
	}
	if kind != gw.PathMatchRegularExpression && !isValidPath(text) {
		const help = `use an absolute, percent-encoded path without a query, empty segments, dot segments or an escaped "/"`
		b.fail(".path.value", fmt.Sprintf("%q is not a valid path", text), help)
	} else if kind != gw.PathMatchRegularExpression && strings.Contains(text, "*") {
		message := fmt.Sprintf(`the "*" in %q is not a wildcard, and matches only itself`, text)
		b.translation.warn(codeLiteralStar, b.path+".path.value", message, codeLiteralStar.Cure)
	}
	m.rank[rankPathLength] = uint32(len(m.match.Path)) // the trailing slash of a prefix does not count
}

// queryParams translates query parameter matches and updates the rank. If a name is repeated, only its first entry applies.
func (b *matchBuilder) queryParams(from []gw.HTTPQueryParamMatch, r *rank) []ir.ValueMatch {
	var out []ir.ValueMatch
	exact := uint32(0)
	for i, q := range from {
		at := fmt.Sprintf(".queryParams[%d]", i)
		v := ir.ValueMatch{Name: string(q.Name), Kind: ir.ValueExact, Value: q.Value}
		if hasMatchFor(out, v.Name) {
			b.translation.ignored(b.path+at, "an earlier entry matches the same parameter", "use a separate match for each value")
			continue
		}
		if v.Name != "" && httptext.CheckMatchName(v.Name) != nil {
			b.fail(at+".name", fmt.Sprintf("%q is not a valid query parameter name", v.Name), "use only characters that are valid in a header name")
		}
		b.value(at, &v, string(value(q.Type, gw.QueryParamMatchExact)))
		if v.Kind == ir.ValueExact {
			exact++
		}
		out = append(out, v)
	}
	r[rankQueryParams] = uint32(len(out))
	r[rankExactValues] |= exact
	return out
}

func hasMatchFor(matches []ir.ValueMatch, name string) bool {
	return slices.ContainsFunc(matches, func(m ir.ValueMatch) bool { return m.Name == name })
}

// methods are the HTTP methods that are valid in a match (Gateway API: HTTPMethod).
var methods = []gw.HTTPMethod{
	gw.HTTPMethodGet, gw.HTTPMethodHead, gw.HTTPMethodPost, gw.HTTPMethodPut, gw.HTTPMethodDelete, gw.HTTPMethodConnect, gw.HTTPMethodOptions,
	gw.HTTPMethodTrace, gw.HTTPMethodPatch,
}

// pathPattern matches a path that has only valid characters (RFC 3986, 3.3: pchar and "/").
var pathPattern = regexp.MustCompile(`^/(?:[-A-Za-z0-9/._~!$&'()*+,;=:@]|%[0-9a-fA-F]{2})*$`)

// isValidPath reports whether a path passes the validation rules of the CRD (Gateway API: HTTPPathMatch).
func isValidPath(text string) bool {
	if !pathPattern.MatchString(text) || strings.HasSuffix(text, "/.") || strings.HasSuffix(text, "/..") {
		return false
	}
	forbidden := []string{"//", "/./", "/../", "%2f", "%2F"}
	return !slices.ContainsFunc(forbidden, func(part string) bool { return strings.Contains(text, part) })
}

// headerMatch is a header match of an HTTPRoute or GRPCRoute.
type headerMatch struct{ name, kind, value string }

// matchBuilder checks the parts of one match.
type matchBuilder struct {
	translation *translation
	path        string
	failed      bool
}

func (b *matchBuilder) fail(field, message, help string) {
	b.failed = true
	b.translation.invalid.fail(string(gw.RouteReasonUnsupportedValue), b.path+field+": "+message)
	b.translation.fail(codeValue, b.path+field, message, help)
}

// regex validates a regular expression.
func (b *matchBuilder) regex(field, expr string) {
	if help, err := b.checkRegex(expr); err != nil {
		b.fail(field, fmt.Sprintf("%q is not a valid regular expression: %s", expr, err), help)
	}
}

// valueRegex validates the regular expression of a header or query match. The message omits it, because it can have a credential.
func (b *matchBuilder) valueRegex(field, expr string) {
	if help, err := b.checkRegex(expr); err != nil {
		b.fail(field, "the value is not a valid regular expression: "+re2check.WithoutText(err), help)
	}
}

func (b *matchBuilder) checkRegex(expr string) (help string, err error) {
	_, err = re2check.Validate(expr, b.translation.frontEnd.emissary.RegexMaxSize(b.translation.view))
	if err == nil {
		return "", nil
	}
	if _, syntaxErr := re2check.Validate(expr, math.MaxUint32); syntaxErr != nil {
		return "RE2 syntax", err
	}
	return "replace counts such as {1,64} with +, or raise regex_max_size", err
}

// value validates a header or query parameter match, and sets v.Kind from its type.
func (b *matchBuilder) value(at string, v *ir.ValueMatch, kind string) {
	switch kind {
	case string(gw.HeaderMatchExact):
	case string(gw.HeaderMatchRegularExpression):
		v.Kind = ir.ValueRegex
		b.valueRegex(at+".value", v.Value)
	default:
		b.fail(at+".type", fmt.Sprintf("unknown type %q", kind), "use Exact or RegularExpression")
	}
	if v.Name == "" {
		b.fail(at+".name", "the name is missing", "")
	}
}

// headers translates header matches and updates the rank. If a name is repeated, only its first entry applies. As a
// tie-breaker, an exact match ranks above a regular expression.
func (b *matchBuilder) headers(from []headerMatch, r *rank) []ir.ValueMatch {
	var out []ir.ValueMatch
	exact := uint32(0)
	for i, h := range from {
		at := fmt.Sprintf(".headers[%d]", i)
		v := ir.ValueMatch{Name: strings.ToLower(h.name), Kind: ir.ValueExact, Value: h.value}
		repeatsHost := v.Name == "host" && hasMatchFor(out, ":authority")
		if repeatsHost || hasMatchFor(out, v.Name) {
			b.translation.ignored(b.path+at, "an earlier entry matches the same header", "use a separate match for each value")
			continue
		}
		if err := httptext.CheckMatchName(v.Name); v.Name != "" && err != nil {
			b.fail(at+".name", err.Error(), "")
		} else if strings.HasPrefix(v.Name, ":") {
			b.fail(at+".name", fmt.Sprintf("header %q cannot be used in a match", h.name), "use the route's method, path or hostnames")
		}
		if v.Name == "host" {
			v.Name = ":authority" // Envoy's name for the Host header
		}
		b.value(at, &v, h.kind)
		if v.Kind == ir.ValueExact {
			exact++
		}
		out = append(out, v)
	}
	r[rankHeaders] = uint32(len(out))
	r[rankExactValues] = exact << 16
	return out
}

func sortMatches(ms []ir.ValueMatch) {
	slices.SortFunc(ms, func(a, b ir.ValueMatch) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Value, b.Value))
	})
}
