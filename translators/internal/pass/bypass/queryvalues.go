package bypass

import (
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/re2match"
	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// Envoy compares a query without decoding it, but a form sends "a@b" as "a%40b". This file turns such an exact match into a regular
// expression for both. It runs after the guardrails, which see the written value, and before every analysis of the final routes.

var codeEncodedQuery = snapshot.Notice.Code("CH-ATTACH-066", "Query match misses the percent-encoded value",
	"An exact query match of an HTTPRoute normally also matches its value as forms and libraries encode it. This rule matches only the value "+
		"as written, because the regular expression would exceed regex_max_size, or because a later route must keep those requests. "+
		"That route fails closed, has a guard that the rule lacks, or matches the encoded value itself.",
	"If the rule is meant for those requests, add a match with the encoded value.")

// queryCache holds the results of MatchEncodedQueries for one size limit.
type queryCache struct {
	limit  uint32
	tables ir.Rewriter[[]snapshot.Diagnostic]
	// routes has the result of withEncodedQuery. merged caches DropWrittenQueries.
	routes routecache.Cache[*ir.Route]
	merged ir.Rewriter[struct{}]
}

// MatchEncodedQueries lets the exact query matches of HTTPRoutes also match their percent-encoded values.
// It leaves the written routes of each match before their replacements, so that the evaluator can close the encoded requests alone.
// It must do so if a rejected route would have guarded them.
func (s *Stage) MatchEncodedQueries(objects *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	c := &s.queries
	if objects.Len(api.KindHTTPRoute) == 0 {
		*c = queryCache{}
		return p, nil
	}
	if limit := p.Bootstrap.RegexLimit(); limit != c.limit {
		*c = queryCache{limit: limit, routes: routecache.New[*ir.Route]()}
	}
	var diagnostics []snapshot.Diagnostic
	shared := map[routecache.List]rewrittenList{}
	out := c.tables.Routes(p, func(t *ir.RouteTable[[]snapshot.Diagnostic]) {
		if t.Changed && slices.ContainsFunc(t.Routes, hasEncodableQuery) {
			key := routecache.ListOf(t.Routes)
			if _, ok := shared[key]; !ok {
				shared[key] = c.widen(t.Routes)
			}
			t.Routes, t.State = shared[key].routes, shared[key].diagnostics
		} else if t.Changed {
			t.State = nil
		}
		diagnostics = append(diagnostics, t.State...)
	})
	c.routes.Sweep(p.RouteConfigs)
	return out, snapshot.SortDiagnostics(diagnostics)
}

// DropWrittenQueries removes the written routes that MatchEncodedQueries has left, unless the evaluator has separated them from
// their replacements.
func (s *Stage) DropWrittenQueries(p *ir.Program) *ir.Program {
	c := &s.queries
	if len(c.routes.Entries) == 0 {
		c.merged = ir.Rewriter[struct{}]{}
		return p
	}
	shared := map[routecache.List][]*ir.Route{}
	return c.merged.Routes(p, func(t *ir.RouteTable[struct{}]) {
		if !t.Changed || !slices.ContainsFunc(t.Routes, hasEncodableQuery) {
			return
		}
		key := routecache.ListOf(t.Routes)
		if shared[key] == nil {
			shared[key] = c.withoutWritten(t.Routes)
		}
		t.Routes = shared[key]
	})
}

func (c *queryCache) withoutWritten(routes []*ir.Route) (out []*ir.Route) {
	isReplacedBy := func(written, wide *ir.Route) bool { return c.routes.Entries[written] == wide }
	start := 0
	for i := range routes {
		if !endsSplit(routes, i) {
			continue
		}
		split, later := routes[start:i+1], routes[i+1:]
		if len(later) < len(split) || !slices.EqualFunc(split, later[:len(split)], isReplacedBy) {
			out = append(out, split...)
		}
		start = i + 1
	}
	return out
}

func hasEncodableQuery(r *ir.Route) bool {
	return slices.ContainsFunc(r.Match.Query, isEncodable) && len(r.Origins) > 0 && r.Origins[0].Kind == "HTTPRoute"
}

func isEncodable(q ir.ValueMatch) bool { return isExact(q) && url.QueryEscape(q.Value) != q.Value }

func isExact(v ir.ValueMatch) bool { return v.Kind == ir.ValueExact && !v.Invert && !v.IgnoreCase }

func (c *queryCache) widen(routes []*ir.Route) (out rewrittenList) {
	var replacements []*ir.Route
	hasKeeper := false
	for i, r := range routes {
		out.routes = append(out.routes, r)
		if !hasEncodableQuery(r) {
			continue
		}
		if c.routes.Entries[r] == nil {
			c.routes.Entries[r] = withEncodedQuery(r, c.limit)
		}
		wide := c.routes.Entries[r]
		keeper := keeperOfEncoded(r, wide, routes[i+1:])
		hasKeeper = hasKeeper || keeper != nil
		switch {
		case keeper == nil:
			if wide != r {
				replacements = append(replacements, wide)
			}
			out.diagnostics = append(out.diagnostics, noteUnencoded(wide, "the regular expression would exceed regex_max_size")...)
		case !sameRule(keeper, r): // A rule can list the encoded value itself.
			out.diagnostics = append(out.diagnostics, noteUnencoded(r, "a later route keeps those requests")...)
		}
		if !endsSplit(routes, i) {
			continue
		}
		// A closed branch alone must not take its share of the requests that a later route keeps.
		if !hasKeeper {
			out.routes = append(out.routes, replacements...)
		}
		replacements, hasKeeper = nil, false
	}
	return out
}

// endsSplit is false if the next route belongs to the same traffic split, whose routes must stay adjacent.
func endsSplit(routes []*ir.Route, i int) bool {
	return routes[i].Match.Fraction == nil || i+1 == len(routes) || !sameRule(routes[i], routes[i+1])
}

// withEncodedQuery returns a copy of the route with a regular expression for each encodable value, if that fits the limit.
func withEncodedQuery(r *ir.Route, limit uint32) *ir.Route {
	query := slices.Clone(r.Match.Query)
	for i, q := range query {
		if pattern := encodings(q.Value); isEncodable(q) && re2size.Fits(pattern, limit) {
			query[i].Kind, query[i].Value = ir.ValueRegex, pattern
		}
	}
	if slices.Equal(query, r.Match.Query) {
		return r
	}
	out := *r
	out.Match.Query = query
	return &out
}

// encodings returns a regular expression in which each reserved character may be escaped. Libraries differ in which ones they escape.
func encodings(value string) string {
	var b strings.Builder
	for _, c := range value {
		plain, escaped := regexp.QuoteMeta(string(c)), url.QueryEscape(string(c))
		switch {
		case c == ' ':
			b.WriteString(`(?:[+ ]|%20)`)
		case c == '~': // Browsers escape it in a form.
			b.WriteString(`(?:~|(?i:%7E))`)
		case c == '&' || c == '#': // Each would end the value, so no example request may contain it.
			b.WriteString(escaped)
		case escaped == string(c):
			b.WriteString(plain)
		default:
			fmt.Fprintf(&b, "(?:%s|(?i:%s))", plain, escaped)
		}
	}
	return b.String()
}

// keeperOfEncoded returns the first later route that must not lose requests when wide replaces r, or nil.
func keeperOfEncoded(r, wide *ir.Route, later []*ir.Route) *ir.Route {
	if wide == r {
		return nil
	}
	for _, other := range later {
		overlaps, namesEncoded := gainsRequestsOf(&r.Match, &wide.Match, &other.Match)
		switch {
		case !overlaps:
		case namesEncoded || protectsMore(other, r):
			return other
		case other.Match.Fraction == nil && other.Match.Covers(&wide.Match):
			return nil // The remaining routes get none of the requests.
		}
	}
	return nil
}

// gainsRequestsOf reports whether other may match a request that wide matches and written does not. namesEncoded is set if other
// requires an encoded form of a value, such as "a%40b".
func gainsRequestsOf(written, wide, other *ir.Match) (overlaps, namesEncoded bool) {
	for i, own := range written.Query {
		isWidened := own != wide.Query[i]
		j := slices.IndexFunc(other.Query, func(q ir.ValueMatch) bool { return q.Name == own.Name && isExact(q) })
		switch {
		case j < 0 || !isExact(own):
			overlaps = overlaps || isWidened
		case other.Query[j].Value == own.Value:
		case isWidened && isEncoding(other.Query[j].Value, wide.Query[i].Value):
			overlaps, namesEncoded = true, true
		default:
			return false, false
		}
	}
	method, otherMethod := written.Method(), other.Method()
	sharesMethod := method == "" || otherMethod == "" || method == otherMethod
	return overlaps && sharesMethod && written.MayOverlap(other), namesEncoded
}

// isEncoding reports whether text is an encoded form among those of the pattern. A host can have thousands of rules for one
// parameter, so the first test spares most pairs the regular expression.
func isEncoding(text, pattern string) bool {
	return strings.ContainsAny(text, "%+") && re2match.Full(pattern, text)
}

// protectsMore reports whether a request would lose protection by moving from one route to another. It does not if the second
// route is closed or has its own access guard, because that guard is meant for the request.
func protectsMore(from, to *ir.Route) bool {
	isOwnAccessGuard := func(f *ir.Feature) bool {
		return strength.CertainlyRejectsStrangers(f) && !ir.ContainsEqual(from.Features, f)
	}
	if isClosed(to) || slices.ContainsFunc(to.Features, isOwnAccessGuard) {
		return false
	}
	limit := from.Filters[ir.FilterRateLimit]
	losesGlobalLimit := limit != nil && !reflect.DeepEqual(limit, to.Filters[ir.FilterRateLimit])
	return isClosed(from) || losesGlobalLimit || lacksGuard(to, from)
}

// isClosed is false for a rule that only lacks a backend, because that keeps its guards.
func isClosed(r *ir.Route) bool { return isBlocked(r) && r.Direct.Reason != ir.ReasonNoBackend }

func sameRule(a, b *ir.Route) bool { return a.Rule == b.Rule && slices.Equal(a.Origins, b.Origins) }

// noteUnencoded reports the values that the route matches only as written.
func noteUnencoded(r *ir.Route, reason string) (notes []snapshot.Diagnostic) {
	for _, q := range r.Match.Query {
		if !isEncodable(q) || isEncoded(q.Value) {
			continue
		}
		// The message omits the value, which can be a credential.
		notes = append(notes, snapshot.Diagnostic{
			Severity: snapshot.Info, Code: codeEncodedQuery, Object: r.Origins[0], Path: fmt.Sprintf("spec.rules[%d]", max(r.Rule, 1)-1),
			Message: fmt.Sprintf("the query parameter %s does not match in its percent-encoded form, because %s", q.Name, reason),
			Help:    "if the rule is meant for those requests, add a match with the encoded value, such as a%40b for a@b",
		})
	}
	return notes
}

// isEncoded reports whether a value is already written as a form would send it.
func isEncoded(value string) bool {
	decoded, err := url.PathUnescape(value)
	return err == nil && decoded != value
}
