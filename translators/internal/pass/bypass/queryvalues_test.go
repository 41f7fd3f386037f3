package bypass

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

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
	address := passtest.Exactly("to", "a@b")
	mail, open := passtest.QueryRule("mail", 1, address), passtest.QueryRule("open", 2)
	guarded := passtest.QueryRule("guarded", 3).WithFeatures(passtest.PasswordGuard)
	guardedIf := func(query ...ir.ValueMatch) *ir.Route {
		return passtest.QueryRule("guarded", 3, query...).WithFeatures(passtest.PasswordGuard)
	}
	share := func(r *ir.Route) *ir.Route {
		return passtest.With(r, func(r *ir.Route) { r.Match.Fraction = &ir.Fraction{Numerator: 50, Denominator: 100} })
	}
	method := func(r *ir.Route, name string) *ir.Route {
		return passtest.With(r, func(r *ir.Route) { r.Match.Headers = []ir.ValueMatch{passtest.Exactly(":method", name)} })
	}
	from := func(r *ir.Route, origins ...ir.Origin) *ir.Route {
		return passtest.With(r, func(r *ir.Route) { r.Origins = origins })
	}
	at := func(r *ir.Route, path string) *ir.Route {
		return passtest.With(r, func(r *ir.Route) { r.Match.Path = path })
	}
	long := passtest.Exactly("to", strings.Repeat("@", 200))
	anyCase := address
	anyCase.IgnoreCase = true
	// In want, "~" marks a route that also matches the encoded value.
	for name, c := range map[string]struct {
		routes     []*ir.Route
		want, note string
	}{
		"a reserved character":            {[]*ir.Route{mail, open}, "mail~ open", ""},
		"no reserved character":           {[]*ir.Route{passtest.QueryRule("mail", 1, passtest.Exactly("to", "ab"))}, "mail", ""},
		"an inverted match":               {[]*ir.Route{passtest.QueryRule("mail", 1, passtest.Inverted(address))}, "mail", ""},
		"a match in any case":             {[]*ir.Route{passtest.QueryRule("mail", 1, anyCase)}, "mail", ""},
		"a Mapping":                       {[]*ir.Route{from(passtest.QueryRule("mapping", 0, address), passtest.MappingRef), mail}, "mapping mail~", ""},
		"a route without origin":          {[]*ir.Route{from(mail)}, "mail", ""},
		"a long value":                    {[]*ir.Route{passtest.QueryRule("mail", 1, long), passtest.QueryRule("guarded", 2).WithFeatures(passtest.PasswordGuard)}, "mail guarded", tooLarge},
		"a later guard":                   {[]*ir.Route{mail, guarded}, "mail guarded", kept},
		"a guard behind a wide route":     {[]*ir.Route{mail, open, guarded}, "mail~ open guarded", ""},
		"a guard behind a narrow one":     {[]*ir.Route{mail, at(open, "/a"), guarded}, "mail open guarded", kept},
		"a guard behind a share":          {[]*ir.Route{share(mail), share(open), guarded}, "mail open guarded", kept},
		"a guard on another path":         {[]*ir.Route{at(mail, "/a"), at(guarded, "/b")}, "mail~ guarded", ""},
		"a guard on another method":       {[]*ir.Route{method(mail, "GET"), method(guarded, "PUT")}, "mail~ guarded", ""},
		"a guard on another parameter":    {[]*ir.Route{mail, guardedIf(passtest.Exactly("cc", "c"))}, "mail guarded", kept},
		"a guard on another value":        {[]*ir.Route{mail, guardedIf(passtest.Exactly("to", "c"))}, "mail~ guarded", ""},
		"a guard on another encoding":     {[]*ir.Route{mail, at(from(guardedIf(passtest.Exactly("to", "c%40d")), passtest.MappingRef), "/a")}, "mail~ guarded", ""},
		"a guard on all other values":     {[]*ir.Route{mail, guardedIf(passtest.Inverted(passtest.Exactly("to", "c")))}, "mail guarded", kept},
		"a guard on the written value":    {[]*ir.Route{mail, from(guardedIf(address), passtest.MappingRef)}, "mail~ guarded", ""},
		"a guard on a shared condition":   {[]*ir.Route{passtest.QueryRule("mail", 1, address, passtest.Exactly("v", "1")), guardedIf(passtest.Exactly("v", "1"))}, "mail guarded", kept},
		"a guard on a negated value":      {[]*ir.Route{passtest.QueryRule("mail", 1, address, passtest.Inverted(passtest.Exactly("v", "1"))), guardedIf(passtest.Exactly("v", "2"))}, "mail guarded", kept},
		"a rule for the encoded value":    {[]*ir.Route{mail, passtest.QueryRule("encoded", 2, passtest.Exactly("to", "a%40b"))}, "mail encoded~", kept},
		"both values in one rule":         {[]*ir.Route{mail, passtest.QueryRule("encoded", 1, passtest.Exactly("to", "a%40b"))}, "mail encoded~", ""},
		"the same rule of another route":  {[]*ir.Route{mail, from(passtest.QueryRule("encoded", 1, passtest.Exactly("to", "a%40b")), passtest.RefTo(api.KindHTTPRoute, "other"))}, "mail encoded~", kept},
		"a value that is encoded already": {[]*ir.Route{passtest.QueryRule("mail", 1, passtest.Exactly("to", "a%40b")), guarded}, "mail guarded", ""},
		"a percent sign":                  {[]*ir.Route{passtest.QueryRule("mail", 1, passtest.Exactly("to", "5%")), guarded}, "mail guarded", kept},
		"a traffic split":                 {[]*ir.Route{share(mail), passtest.QueryRule("rest", 1, address), open}, "mail~ rest~ open", ""},
		"a split with a closed branch":    {[]*ir.Route{share(mail.Closed(500, false)), passtest.QueryRule("rest", 1, address), guarded}, "mail rest guarded", kept},
	} {
		t.Run(name, func(t *testing.T) {
			s := New(&attach.Stage{})
			p, notes := s.MatchEncodedQueries(passtest.Objects(), passtest.ProgramOf(c.routes...))
			var got []string
			for _, r := range passtest.FirstHost(s.DropWrittenQueries(p)).Routes {
				name := r.Name
				if slices.ContainsFunc(r.Match.Query, func(q ir.ValueMatch) bool { return q.Kind == ir.ValueRegex }) {
					name += "~"
				}
				got = append(got, name)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got the routes %q, want %q", got, c.want)
			}
			passtest.WantMessages(t, notes, c.note)
		})
	}
}

func TestTrafficSplitEndsWithItsRule(t *testing.T) {
	t.Parallel()
	share := passtest.With(passtest.QueryRule("share", 1), func(r *ir.Route) { r.Match.Fraction = &ir.Fraction{Numerator: 50, Denominator: 100} })
	for name, c := range map[string]struct {
		routes []*ir.Route
		want   bool
	}{
		"before the rest of the rule": {[]*ir.Route{share, passtest.QueryRule("rest", 1)}, false},
		"before another rule":         {[]*ir.Route{share, passtest.QueryRule("other", 2)}, true},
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
	plain, negated := passtest.Exactly("v", "1"), passtest.Inverted(passtest.Exactly("cc", "c@d"))
	got := withEncodedQuery(passtest.QueryRule("mail", 1, plain, negated, passtest.Exactly("to", "a@b")), 100).Match.Query
	want := []ir.ValueMatch{plain, negated, {Name: "to", Kind: ir.ValueRegex, Value: "a(?:@|(?i:%40))b"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRequestsThatWouldLoseProtectionOnAnotherRoute(t *testing.T) {
	t.Parallel()
	open := passtest.QueryRule("open", 1)
	guarded := open.WithFeatures
	limited := passtest.With(open, func(r *ir.Route) { r.Filters = ir.RouteFilters{ir.FilterRateLimit: &ir.RateLimitRoute{}} })
	noBackend := passtest.Responding(open, ir.DirectResponse{Status: 500, Reason: ir.ReasonNoBackend})
	for name, c := range map[string]struct {
		from, to *ir.Route
		want     bool
	}{
		"no guards":                     {open, open, false},
		"a lost guard":                  {guarded(passtest.PasswordGuard), open, true},
		"an equal guard":                {guarded(passtest.PasswordGuard), guarded(passtest.PasswordGuard), false},
		"one of two guards":             {guarded(passtest.PasswordGuard, passtest.AllowGuard), guarded(passtest.AllowGuard), true},
		"a lost setting":                {guarded(passtest.BodyLimit), open, false},
		"a lost global rate limit":      {limited, open, true},
		"to its own access guard":       {guarded(passtest.PasswordGuard), guarded(passtest.AllowGuard), false},
		"to a guard of another class":   {guarded(passtest.PasswordGuard), guarded(passtest.OriginGuard), true},
		"from a guard of another class": {guarded(passtest.OriginGuard), open, true},
		"to a rate limit":               {guarded(passtest.PasswordGuard), guarded(passtest.LimitGuard), true},
		"to a deny list":                {guarded(passtest.PasswordGuard), guarded(passtest.DenyGuard), true},
		"to an optional token":          {guarded(passtest.PasswordGuard), guarded(passtest.OptionalToken), true},
		"to a closed route":             {guarded(passtest.PasswordGuard), open.Closed(503, false), false},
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
