package attach

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// queryRule returns the route of a rule that matches the query parameters.
func queryRule(name string, rule uint32, query ...ir.ValueMatch) *ir.Route {
	r := forwarding(ir.PathPrefix, "/", httpRef)
	r.Name = name
	r.Rule = rule
	r.Match.Query = query
	return r
}

func TestEncodingsOfAQueryValue(t *testing.T) {
	t.Parallel()
	for value, c := range map[string]struct{ matched, others []string }{
		"a@b": {[]string{"a@b", "a%40b"}, []string{"a%41b", "A@b"}},
		"a/b": {[]string{"a/b", "a%2Fb", "a%2fb"}, []string{"a%252Fb"}},
		"a b": {[]string{"a+b", "a%20b"}, []string{"a%2Bb"}},
		"~@":  {[]string{"~@", "%7E%40", "%7e@"}, nil},
		"a&b": {[]string{"a%26b"}, []string{"a&b"}},
		"a#b": {[]string{"a%23b"}, []string{"a#b"}},
	} {
		t.Run(value, func(t *testing.T) {
			pattern := encodings(value)
			for _, text := range slices.Concat(c.matched, c.others) {
				if want := slices.Contains(c.matched, text); matchesWhole(pattern, text) != want {
					t.Errorf("%s matches %q: %t, want %t", pattern, text, !want, want)
				}
			}
		})
	}
}

func TestQueryMatchesGainEncodedValuesUnlessALaterRouteKeepsThem(t *testing.T) {
	t.Parallel()
	const note = "the query parameter to does not match in its percent-encoded form, because "
	const kept, tooLarge = note + "a later route keeps those requests", note + "the regular expression would exceed regex_max_size"
	address := exactly("to", "a@b")
	mail, open := queryRule("mail", 1, address), queryRule("open", 2)
	guarded := queryRule("guarded", 3).WithFeatures(passwordGuard)
	guardedIf := func(query ...ir.ValueMatch) *ir.Route {
		return queryRule("guarded", 3, query...).WithFeatures(passwordGuard)
	}
	share := func(r *ir.Route) *ir.Route {
		return with(r, func(r *ir.Route) { r.Match.Fraction = &ir.Fraction{Numerator: 50, Denominator: 100} })
	}
	method := func(r *ir.Route, name string) *ir.Route {
		return with(r, func(r *ir.Route) { r.Match.Headers = []ir.ValueMatch{exactly(":method", name)} })
	}
	from := func(r *ir.Route, origins ...ir.Origin) *ir.Route {
		return with(r, func(r *ir.Route) { r.Origins = origins })
	}
	at := func(r *ir.Route, path string) *ir.Route { return with(r, func(r *ir.Route) { r.Match.Path = path }) }
	long := exactly("to", strings.Repeat("@", 200))
	anyCase := address
	anyCase.IgnoreCase = true
	// In want, "~" marks a route that also matches the encoded value.
	for name, c := range map[string]struct {
		routes     []*ir.Route
		want, note string
	}{
		"a reserved character":            {[]*ir.Route{mail, open}, "mail~ open", ""},
		"no reserved character":           {[]*ir.Route{queryRule("mail", 1, exactly("to", "ab"))}, "mail", ""},
		"an inverted match":               {[]*ir.Route{queryRule("mail", 1, inverted(address))}, "mail", ""},
		"a match in any case":             {[]*ir.Route{queryRule("mail", 1, anyCase)}, "mail", ""},
		"a Mapping":                       {[]*ir.Route{from(queryRule("mapping", 0, address), mappingRef), mail}, "mapping mail~", ""},
		"a route without origin":          {[]*ir.Route{from(mail)}, "mail", ""},
		"a long value":                    {[]*ir.Route{queryRule("mail", 1, long), queryRule("guarded", 2).WithFeatures(passwordGuard)}, "mail guarded", tooLarge},
		"a later guard":                   {[]*ir.Route{mail, guarded}, "mail guarded", kept},
		"a guard behind a wide route":     {[]*ir.Route{mail, open, guarded}, "mail~ open guarded", ""},
		"a guard behind a narrow one":     {[]*ir.Route{mail, at(open, "/a"), guarded}, "mail open guarded", kept},
		"a guard behind a share":          {[]*ir.Route{share(mail), share(open), guarded}, "mail open guarded", kept},
		"a guard on another path":         {[]*ir.Route{at(mail, "/a"), at(guarded, "/b")}, "mail~ guarded", ""},
		"a guard on another method":       {[]*ir.Route{method(mail, "GET"), method(guarded, "PUT")}, "mail~ guarded", ""},
		"a guard on another parameter":    {[]*ir.Route{mail, guardedIf(exactly("cc", "c"))}, "mail guarded", kept},
		"a guard on another value":        {[]*ir.Route{mail, guardedIf(exactly("to", "c"))}, "mail~ guarded", ""},
		"a guard on another encoding":     {[]*ir.Route{mail, at(from(guardedIf(exactly("to", "c%40d")), mappingRef), "/a")}, "mail~ guarded", ""},
		"a guard on all other values":     {[]*ir.Route{mail, guardedIf(inverted(exactly("to", "c")))}, "mail guarded", kept},
		"a guard on the written value":    {[]*ir.Route{mail, from(guardedIf(address), mappingRef)}, "mail~ guarded", ""},
		"a guard on a shared condition":   {[]*ir.Route{queryRule("mail", 1, address, exactly("v", "1")), guardedIf(exactly("v", "1"))}, "mail guarded", kept},
		"a guard on a negated value":      {[]*ir.Route{queryRule("mail", 1, address, inverted(exactly("v", "1"))), guardedIf(exactly("v", "2"))}, "mail guarded", kept},
		"a rule for the encoded value":    {[]*ir.Route{mail, queryRule("encoded", 2, exactly("to", "a%40b"))}, "mail encoded~", kept},
		"both values in one rule":         {[]*ir.Route{mail, queryRule("encoded", 1, exactly("to", "a%40b"))}, "mail encoded~", ""},
		"the same rule of another route":  {[]*ir.Route{mail, from(queryRule("encoded", 1, exactly("to", "a%40b")), refTo(api.KindHTTPRoute, "other"))}, "mail encoded~", kept},
		"a value that is encoded already": {[]*ir.Route{queryRule("mail", 1, exactly("to", "a%40b")), guarded}, "mail guarded", ""},
		"a percent sign":                  {[]*ir.Route{queryRule("mail", 1, exactly("to", "5%")), guarded}, "mail guarded", kept},
		"a traffic split":                 {[]*ir.Route{share(mail), queryRule("rest", 1, address), open}, "mail~ rest~ open", ""},
		"a split with a closed branch":    {[]*ir.Route{share(mail.Closed(500, false)), queryRule("rest", 1, address), guarded}, "mail rest guarded", kept},
	} {
		t.Run(name, func(t *testing.T) {
			var s Stage
			p, notes := s.MatchEncodedQueries(testObjects(), programOf(c.routes...))
			var got []string
			for _, r := range firstHost(s.DropWrittenQueries(p)).Routes {
				name := r.Name
				if slices.ContainsFunc(r.Match.Query, func(q ir.ValueMatch) bool { return q.Kind == ir.ValueRegex }) {
					name += "~"
				}
				got = append(got, name)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got the routes %q, want %q", got, c.want)
			}
			wantMessages(t, notes, c.note)
		})
	}
}

func TestTrafficSplitEndsWithItsRule(t *testing.T) {
	t.Parallel()
	share := with(queryRule("share", 1), func(r *ir.Route) { r.Match.Fraction = &ir.Fraction{Numerator: 50, Denominator: 100} })
	for name, c := range map[string]struct {
		routes []*ir.Route
		want   bool
	}{
		"before the rest of the rule": {[]*ir.Route{share, queryRule("rest", 1)}, false},
		"before another rule":         {[]*ir.Route{share, queryRule("other", 2)}, true},
		"as the last route":           {[]*ir.Route{share}, true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := endsSplit(c.routes, 0); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestOnlyEncodableQueryValuesBecomeRegularExpressions(t *testing.T) {
	t.Parallel()
	plain, negated := exactly("v", "1"), inverted(exactly("cc", "c@d"))
	got := withEncodedQuery(queryRule("mail", 1, plain, negated, exactly("to", "a@b")), 100).Match.Query
	want := []ir.ValueMatch{plain, negated, {Name: "to", Kind: ir.ValueRegex, Value: "a(?:@|(?i:%40))b"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRequestsThatWouldLoseProtectionOnAnotherRoute(t *testing.T) {
	t.Parallel()
	open := queryRule("open", 1)
	guarded := open.WithFeatures
	limited := with(open, func(r *ir.Route) { r.Filters = ir.RouteFilters{ir.FilterRateLimit: &ir.RateLimitRoute{}} })
	noBackend := responding(open, ir.DirectResponse{Status: 500, Reason: ir.ReasonNoBackend})
	for name, c := range map[string]struct {
		from, to *ir.Route
		want     bool
	}{
		"no guards":                     {open, open, false},
		"a lost guard":                  {guarded(passwordGuard), open, true},
		"an equal guard":                {guarded(passwordGuard), guarded(passwordGuard), false},
		"one of two guards":             {guarded(passwordGuard, allowGuard), guarded(allowGuard), true},
		"a lost setting":                {guarded(bodyLimit), open, false},
		"a lost global rate limit":      {limited, open, true},
		"to its own access guard":       {guarded(passwordGuard), guarded(allowGuard), false},
		"to a guard of another class":   {guarded(passwordGuard), guarded(originGuard), true},
		"from a guard of another class": {guarded(originGuard), open, true},
		"to a rate limit":               {guarded(passwordGuard), guarded(limitGuard), true},
		"to a deny list":                {guarded(passwordGuard), guarded(denyGuard), true},
		"to an optional token":          {guarded(passwordGuard), guarded(optionalToken), true},
		"to a closed route":             {guarded(passwordGuard), open.Closed(503, false), false},
		"from a closed route":           {open.Closed(503, false), open, true},
		"from a rule without a backend": {noBackend, open, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := protectsMore(c.from, c.to); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
