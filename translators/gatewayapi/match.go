package gatewayapi

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rankedMatch is one translated match of a rule, with its precedence.
type rankedMatch struct {
	match ir.Match
	rank  rank
	// prefix is the path that ReplacePrefixMatch replaces. It is nil unless the match has the type PathPrefix.
	prefix *string
}

// httpMatches translates the matches of a rule. It omits an invalid match, which no request could satisfy.
func (l *translation) httpMatches(path string, rule *gw.HTTPRouteRule) []rankedMatch {
	if len(rule.Matches) == 0 {
		root := ""
		return []rankedMatch{{match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, rank: rank{0, 1}, prefix: &root}}
	}
	var out []rankedMatch
	for i := range rule.Matches {
		if m := l.httpMatch(fmt.Sprintf("%s.matches[%d]", path, i), &rule.Matches[i]); m != nil {
			out = append(out, *m)
		}
	}
	return out
}

func (l *translation) httpMatch(path string, from *gw.HTTPRouteMatch) *rankedMatch {
	c := &matchBuilder{l: l, path: path}
	m := &rankedMatch{}
	text := "/"
	kind := gw.PathMatchPathPrefix
	if from.Path != nil {
		text, kind = value(from.Path.Value, "/"), value(from.Path.Type, gw.PathMatchPathPrefix)
	}
	switch kind {
	case gw.PathMatchExact:
		m.match.PathKind, m.match.Path, m.rank[0] = ir.PathExact, text, 2
	case gw.PathMatchRegularExpression:
		m.match.PathKind, m.match.Path, m.rank[0] = ir.PathRegex, text, 1
		c.regex(".path.value", text)
	case gw.PathMatchPathPrefix:
		m.match.PathKind, m.match.Path = ir.PathPrefix, "/"
		prefix := strings.TrimRight(text, "/")
		if prefix != "" {
			m.match.PathKind, m.match.Path = ir.PathSegments, prefix
		}
		m.prefix = &prefix
	default:
		c.fail(".path.type", fmt.Sprintf("unknown type %q", kind), "use Exact, PathPrefix or RegularExpression")
	}
	if kind != gw.PathMatchRegularExpression && !isValidPath(text) {
		c.fail(".path.value", fmt.Sprintf("%q is not a valid path", text), "use an absolute, percent-encoded path without a query, empty segments, dot segments or an escaped \"/\"")
	}
	m.rank[1] = uint32(len(m.match.Path)) // the trailing slash of a prefix does not count
	if from.Method != nil {
		if !slices.Contains(methods, *from.Method) {
			c.fail(".method", fmt.Sprintf("%q is not a valid method", *from.Method), "use GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE or PATCH")
		}
		m.rank[2] = 1
		m.match.Headers = append(m.match.Headers, ir.ValueMatch{Name: ":method", Kind: ir.ValueExact, Value: string(*from.Method)})
	}
	headers := make([]condition, len(from.Headers))
	for i, h := range from.Headers {
		headers[i] = condition{string(h.Name), string(value(h.Type, gw.HeaderMatchExact)), h.Value}
	}
	m.match.Headers = append(m.match.Headers, c.headers(headers, &m.rank)...)
	sortMatches(m.match.Headers)
	exact := uint32(0)
	for i, q := range from.QueryParams {
		at := fmt.Sprintf(".queryParams[%d]", i)
		v := ir.ValueMatch{Name: string(q.Name), Kind: ir.ValueExact, Value: q.Value}
		if slices.ContainsFunc(m.match.Query, func(o ir.ValueMatch) bool { return o.Name == v.Name }) {
			l.ignored(path+at, "an earlier entry matches the same parameter", "use a separate match for each value")
			continue
		}
		if v.Name != "" && emissary.CheckMatchName(v.Name) != nil {
			c.fail(at+".name", fmt.Sprintf("%q is not a valid query parameter name", v.Name), "use only characters that are valid in a header name")
		}
		c.value(at, &v, string(value(q.Type, gw.QueryParamMatchExact)))
		if v.Kind == ir.ValueExact {
			exact++
		}
		m.match.Query = append(m.match.Query, v)
	}
	m.rank[4] = uint32(len(m.match.Query))
	m.rank[5] |= exact
	sortMatches(m.match.Query)
	if c.failed {
		return nil
	}
	return m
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
	return !slices.ContainsFunc([]string{"//", "/./", "/../", "%2f", "%2F"}, func(part string) bool { return strings.Contains(text, part) })
}

// condition is a header match of an HTTPRoute or GRPCRoute.
type condition struct{ name, kind, value string }

// matchBuilder checks the parts of one match.
type matchBuilder struct {
	l      *translation
	path   string
	failed bool
}

func (c *matchBuilder) fail(field, message, help string) {
	c.failed = true
	c.l.invalid.fail(string(gw.RouteReasonUnsupportedValue), c.path+field+": "+message)
	c.l.fail(codeValue, c.path+field, message, help)
}

func (c *matchBuilder) regex(field, expr string) {
	if _, err := emissary.CheckRegex(expr, c.l.f.emissary.RegexMaxSize(c.l.v)); err != nil {
		c.fail(field, fmt.Sprintf("%q is not a valid regular expression: %s", expr, err), "RE2 syntax")
	}
}

// value validates a header or query parameter match, and sets v.Kind from its type.
func (c *matchBuilder) value(at string, v *ir.ValueMatch, kind string) {
	switch kind {
	case string(gw.HeaderMatchExact):
	case string(gw.HeaderMatchRegularExpression):
		v.Kind = ir.ValueRegex
		c.regex(at+".value", v.Value)
	default:
		c.fail(at+".type", fmt.Sprintf("unknown type %q", kind), "use Exact or RegularExpression")
	}
	if v.Name == "" {
		c.fail(at+".name", "the name is missing", "")
	}
}

// headers translates header matches and updates the rank. If a name is repeated, only its first entry applies. As a
// tie-breaker, an exact match ranks above a regular expression.
func (c *matchBuilder) headers(from []condition, r *rank) []ir.ValueMatch {
	var out []ir.ValueMatch
	exact := uint32(0)
	for i, h := range from {
		at := fmt.Sprintf(".headers[%d]", i)
		v := ir.ValueMatch{Name: strings.ToLower(h.name), Kind: ir.ValueExact, Value: h.value}
		if slices.ContainsFunc(out, func(o ir.ValueMatch) bool { return o.Name == v.Name || o.Name == ":authority" && v.Name == "host" }) {
			c.l.ignored(c.path+at, "an earlier entry matches the same header", "use a separate match for each value")
			continue
		}
		if err := emissary.CheckMatchName(v.Name); v.Name != "" && err != nil {
			c.fail(at+".name", err.Error(), "")
		} else if strings.HasPrefix(v.Name, ":") {
			c.fail(at+".name", fmt.Sprintf("header %q cannot be used in a match", h.name), "use the route's method, path or hostnames")
		}
		if v.Name == "host" {
			v.Name = ":authority" // Envoy's name for the Host header
		}
		c.value(at, &v, h.kind)
		if v.Kind == ir.ValueExact {
			exact++
		}
		out = append(out, v)
	}
	r[3], r[5] = uint32(len(out)), exact<<16
	return out
}

func sortMatches(ms []ir.ValueMatch) {
	slices.SortFunc(ms, func(a, b ir.ValueMatch) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Value, b.Value))
	})
}
