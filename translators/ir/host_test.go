package ir

import (
	"cmp"
	"regexp"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func hostCondition(kind ValueKind, value string) ValueMatch {
	return ValueMatch{Name: HostHeader, Kind: kind, Value: value, IgnoreCase: kind != ValueRegex}
}

func inverted(c ValueMatch) ValueMatch {
	c.Invert = true
	return c
}

func TestHostConditionIsDecoded(t *testing.T) {
	t.Parallel()
	for kind, values := range map[ValueKind]map[string]string{
		ValueExact:   {"A.test": "a.test", "a.test:80": "a.test:80", "": "about *:*", "*.test": "about *:*", "a.test:": "about a.test:*"},
		ValueSuffix:  {".test": "*.test", "80": "about *"},
		ValuePrefix:  {"a.": "a.*:*", "80": "80*:*", "a.test:": "a.test:*", "a.test:8": "about a.test:*"},
		ValuePresent: {"a": "about *:*", "a:": "about *:*"},
		ValueRegex: {
			`^a\.test$`:           "a.test",
			`a\.test\.?`:          "a.test or a dot",
			`.*\.test`:            "*.test",
			`.+\.test`:            "*.test",
			`[^.]+\.test`:         "*.test",
			`[a-z]+\.test`:        "about *.test:*",
			`[^.]?\.test`:         "about *.test:*",
			`.?\.test`:            "about *.test:*",
			`.*test`:              "about *:*",
			`a\.[.-z]`:            "about *:*",
			`(:80)?`:              "about *:*",
			`a\.test(:[0-9]*)?`:   "a.test:*",
			`a\.test(:.*)?`:       "a.test:*",
			`a\.test(:[0-9]*)`:    "about a.test:*",
			`a\.test(:80)?`:       "about a.test:*",
			`a\.test(:8[0-9]*)?`:  "about a.test:*",
			`a\.test(:[0-9]+)?`:   "about a.test:*",
			`a\.test(:[0-5]*)?`:   "about a.test:*",
			`a\.test(:(?:09)*)?`:  "about a.test:*",
			`a\.test(:[0-9]*x)?`:  "about a.test:*",
			`a\.test([:-z][09])?`: "about *:*",
			`a\.testx?`:           "about *:*",
		},
	} {
		for value, want := range values {
			h := new(hostCondition(kind, value)).Host()
			got := h.Name + h.Port
			if h.Approximate {
				got = "about " + got
			}
			if h.Dot {
				got += " or a dot"
			}
			testenv.Equal(t, string(kind)+" "+value, got, want)
		}
	}
}

func TestHostsOnNarrowsTheDomains(t *testing.T) {
	t.Parallel()
	a := hostCondition(ValueExact, "a.test")
	for name, c := range map[string]struct {
		condition     ValueMatch
		domains, want []string
	}{
		"exact name":     {a, []string{"*.test:80", "b.test"}, []string{"a.test"}},
		"wider wildcard": {hostCondition(ValueSuffix, ".test"), []string{"a.test", "a.example"}, []string{"a.test"}},
		"empty wildcard": {hostCondition(ValueSuffix, "a.test"), []string{"a.test"}, []string{"a.test"}},
		"trailing dot":   {hostCondition(ValueRegex, `a\.test\.?`), []string{"a.test.", "b.test."}, []string{"a.test."}},
		"no dot":         {a, []string{"a.test."}, []string{}},
		"inverted":       {inverted(a), []string{"*"}, []string{"*"}},
		"other header":   {ValueMatch{Name: "x-host", Kind: ValueExact, Value: "a.test"}, []string{"*"}, []string{"*"}},
	} {
		testenv.Equal(t, name, (&Match{Headers: []ValueMatch{c.condition}}).HostsOn(c.domains), c.want)
	}
}

func TestRouteIsShadowedOnlyIfAllItsRequestsMatchEarlier(t *testing.T) {
	t.Parallel()
	on := func(headers ...ValueMatch) Match { return Match{PathKind: PathPrefix, Path: "/", Headers: headers} }
	query := func(c ValueMatch) Match { return Match{PathKind: PathPrefix, Path: "/", Query: []ValueMatch{c}} }
	path := func(kind PathKind, text string) Match { return Match{PathKind: kind, Path: text} }
	exact := func(name string) ValueMatch { return hostCondition(ValueExact, name) }
	regex := func(pattern string) ValueMatch { return hostCondition(ValueRegex, "(?i)"+pattern) }
	team := func(kind ValueKind, value string) ValueMatch {
		return ValueMatch{Name: "x-team", Kind: kind, Value: value}
	}
	a, b, suffix, oneLabel := exact("a.test"), exact("b.test"), hostCondition(ValueSuffix, ".test"), regex(`[^.]+\.test`)
	red, present, colors := team(ValueExact, "red"), team(ValuePresent, ""), team(ValueRegex, "red|blue")
	const whole, portless, none = "whole", "only without a port", ""
	for name, c := range map[string]struct {
		wide, narrow Match
		// domain defaults to "*".
		domain, want string
	}{
		"same path":              {on(), on(), "", whole},
		"fraction":               {Match{PathKind: PathPrefix, Path: "/", Fraction: &Fraction{1, 100}}, on(), "", none},
		"exact path":             {path(PathExact, "/a"), path(PathPrefix, "/a"), "", none},
		"same regex":             {path(PathRegex, "/[a-z]"), path(PathRegex, "/[a-z]"), "", whole},
		"prefix and a regex":     {path(PathPrefix, "/a/"), path(PathRegex, "/a/[0-9]"), "", whole},
		"regex and a prefix":     {path(PathRegex, "/a/.*"), path(PathPrefix, "/a/b"), "", whole},
		"same query":             {query(red), query(red), "", whole},
		"no query":               {Match{PathKind: PathPrefix, Path: "/", Query: []ValueMatch{inverted(red)}}, on(), "", none},
		"present header":         {on(present), on(red), "", whole},
		"regex with the value":   {on(colors), on(red), "", whole},
		"regex without it":       {on(colors), on(team(ValueExact, "green")), "", none},
		"value of other header":  {on(colors), on(ValueMatch{Name: "x-other", Kind: ValueExact, Value: "red"}), "", none},
		"prefix of the value":    {on(colors), on(team(ValuePrefix, "red")), "", none},
		"inverted value":         {on(colors), on(inverted(red)), "", none},
		"value in any case":      {on(colors), on(ValueMatch{Name: "x-team", Kind: ValueExact, Value: "red", IgnoreCase: true}), "", none},
		"inverted regex":         {on(inverted(colors)), on(red), "", none},
		"exact is not a regex":   {on(team(ValueExact, "r.d")), on(red), "", none},
		"header is not the host": {on(ValueMatch{Name: "x-team", Kind: ValueExact, Value: "a.test", IgnoreCase: true}), on(a), "", none},
		"inverted other header":  {on(inverted(red)), on(a), "", none},

		"wildcard and a name":       {on(suffix), on(a), "", whole},
		"name and a wildcard":       {on(a), on(suffix), "", none},
		"wildcard and a domain":     {on(suffix), on(), "a.test", whole},
		"domain with any port":      {on(hostCondition(ValueSuffix, ".test")), on(regex(`a\.test(:.*)?`)), "", portless},
		"both have any port":        {on(regex(`.*\.test(:.*)?`)), on(regex(`a\.test(:.*)?`)), "", whole},
		"domain with a port":        {on(a), on(), "a.test:80", none},
		"any port and such domain":  {on(hostCondition(ValuePrefix, "a.test:")), on(), "a.test:80", whole},
		"one port and any port":     {on(exact("a.test:80")), on(hostCondition(ValuePrefix, "a.test:")), "", none},
		"same port":                 {on(hostCondition(ValueSuffix, ".test:80")), on(exact("a.test:80")), "", whole},
		"case-sensitive wildcard":   {on(hostCondition(ValueRegex, `.*\.test`)), on(a), "", none},
		"approximate wildcard":      {on(regex(`[b-z]+\.test`)), on(a), "", none},
		"empty wildcard":            {on(hostCondition(ValueSuffix, "a.test")), on(a), "", whole},
		"trailing dot":              {on(suffix), on(regex(`a\.test\.?`)), "", none},
		"both have a trailing dot":  {on(regex(`.*\.test\.?`)), on(regex(`a\.test\.?`)), "", whole},
		"one label":                 {on(oneLabel), on(a), "", whole},
		"one label and two":         {on(oneLabel), on(exact("a.b.test")), "", none},
		"one label and any number":  {on(oneLabel), on(suffix), "", none},
		"all but another name":      {on(inverted(b)), on(a), "", whole},
		"all but the name":          {on(inverted(a)), on(a), "", none},
		"all but its wildcard":      {on(inverted(suffix)), on(a), "", none},
		"all but another domain":    {on(inverted(b)), on(), "a.test", whole},
		"all but a name with a dot": {on(inverted(exact("a.test."))), on(regex(`a\.test\.?`)), "", none},
		"all but a port":            {on(inverted(exact("a.test:80"))), on(a), "", whole},
		"all but its empty match":   {on(inverted(hostCondition(ValueSuffix, "a.test"))), on(a), "", none},
		"all but an empty match":    {on(inverted(a)), on(hostCondition(ValueSuffix, "a.test")), "", none},
		"another name":              {on(b), on(a), "", none},
	} {
		v := &VirtualHost{Domains: []string{cmp.Or(c.domain, "*")}, Routes: []*Route{{Match: c.wide}, {Match: c.narrow}}}
		search := NewShadowSearch(v, false, func(*Route) bool { return true })
		search.RunRegexes = true
		got := none
		if by, isWhole := search.Find(1); isWhole {
			got = whole
		} else if by != nil {
			got = portless
		}
		testenv.Equal(t, name, got, c.want)
		testenv.Equal(t, name+" covers", search.Covers(v.Routes[0], v.Routes[1]), c.want != none)
	}
}

func TestShadowSearchKnowsThePortsOfARoute(t *testing.T) {
	t.Parallel()
	oneLabel := []ValueMatch{hostCondition(ValueRegex, `[^.]+\.test`)}
	for name, c := range map[string]struct {
		domains    []string
		ignorePort bool
		headers    []ValueMatch
		want       PortSet
	}{
		"name":            {[]string{"a.test"}, false, nil, WithoutPort},
		"name and port":   {[]string{"a.test:80"}, false, nil, WithPort},
		"ignored port":    {[]string{"a.test"}, true, nil, AllPorts},
		"prefix wildcard": {[]string{"a.*"}, false, nil, AllPorts},
		"no domains":      {nil, false, nil, AllPorts},
		"other domain":    {[]string{"a.example"}, false, oneLabel, 0},
		"one label":       {[]string{"a.test"}, true, oneLabel, WithoutPort},
		"two labels":      {[]string{"a.b.test"}, false, oneLabel, 0},
		"any labels":      {[]string{"a.b.test"}, false, []ValueMatch{hostCondition(ValueSuffix, ".test")}, WithoutPort},
	} {
		search := NewShadowSearch(&VirtualHost{Domains: c.domains}, c.ignorePort, nil)
		testenv.Equal(t, name, search.Ports(&Route{Match: Match{Headers: c.headers}}), c.want)
	}
}

func TestShadowSearchFollowsItsOptions(t *testing.T) {
	t.Parallel()
	route := func(name string, kind PathKind, path string, headers ...ValueMatch) *Route {
		return &Route{Name: name, Match: Match{PathKind: kind, Path: path, Headers: headers}}
	}
	last := route("last", PathPrefix, "/a")
	secure := ValueMatch{Name: "x-forwarded-proto", Kind: ValueExact, Value: "https"}
	other := ValueMatch{Name: "x-other", Kind: ValuePresent}
	a, b := hostCondition(ValueExact, "a.test"), hostCondition(ValueExact, "b.test")
	for name, c := range map[string]struct {
		domains []string
		routes  []*Route
		want    string
	}{
		"first of several":    {nil, []*Route{route("first", PathPrefix, "/"), route("second", PathPrefix, "/a"), last}, "first"},
		"not selected":        {nil, []*Route{route("ignored", PathPrefix, "/"), last}, ""},
		"regexes are not run": {nil, []*Route{route("regex", PathRegex, "/.*"), last}, ""},
		"assumed condition":   {nil, []*Route{route("other", PathPrefix, "/", inverted(other)), route("assumed", PathPrefix, "/", inverted(secure)), last}, "assumed"},
		"only inverted ones":  {nil, []*Route{route("secure", PathPrefix, "/", secure, other), route("last", PathPrefix, "/a", other)}, ""},
		"one of two domains":  {[]string{"a.test", "b.test"}, []*Route{route("a", PathPrefix, "/", a), last}, ""},
		"each reached domain": {[]string{"a.test", "b.test", "c.example"},
			[]*Route{route("b", PathPrefix, "/", b), route("a", PathPrefix, "/", a), route("last", PathPrefix, "/", hostCondition(ValueSuffix, ".test"))}, "a"},
	} {
		search := NewShadowSearch(&VirtualHost{Domains: c.domains, Routes: c.routes}, true, func(r *Route) bool { return r.Name != "ignored" })
		search.Assume = func(c ValueMatch, _, _ *Route) bool { return c.Name == secure.Name }
		by, _ := search.Find(len(c.routes) - 1)
		testenv.Equal(t, name, cmp.Or(by, &Route{}).Name, c.want)
	}
}

func TestRegexCoversPathsOnlyWithAnOpenEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pattern string
		paths   pathSet
		want    bool
	}{
		"exact":                {`/(a|bc)`, pathSet{PathExact, "/bc", false}, true},
		"other path":           {`/[ab]`, pathSet{PathExact, "/c", false}, false},
		"any case":             {`/a`, pathSet{PathExact, "/a", true}, false},
		"segments":             {`/a(/.*)?$`, pathSet{PathSegments, "/a", false}, true},
		"only below a segment": {`/a/.*`, pathSet{PathSegments, "/a", false}, false},
		"only the segment":     {`/a`, pathSet{PathSegments, "/a", false}, false},
		"alternative":          {`/a/.*|b`, pathSet{PathPrefix, "/a/", false}, true},
		"word boundary":        {`/a\b.*`, pathSet{PathPrefix, "/a", false}, false},
		"invalid":              {`(`, pathSet{PathExact, "(", false}, false},
	} {
		testenv.Equal(t, name, parseRegexCover(c.pattern).coversPaths(c.paths), c.want)
	}
}

func TestPathSpellingsIncludeEscapedForms(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		match Match
		path  string
		want  bool
	}{
		"slash of a regex":  {Match{PathKind: PathRegex, Path: `/a`}, "//a", true},
		"escaped slash":     {Match{PathKind: PathRegex, Path: `\/a`}, "//a", true},
		"escaped delimiter": {Match{PathKind: PathExact, Path: "/a:b"}, "/a%3Ab", true},
		"other case":        {Match{PathKind: PathExact, Path: "/a"}, "/A", false},
	} {
		testenv.Equal(t, name, regexp.MustCompile("^(?:"+c.match.PathSpellings()+")$").MatchString(c.path), c.want)
	}
}

func TestMatchDoesNotCoverWiderRequests(t *testing.T) {
	t.Parallel()
	red := []ValueMatch{{Name: "team", Kind: ValueExact, Value: "red"}}
	for name, c := range map[string]struct {
		wide, narrow Match
		want         bool
	}{
		"query":               {Match{PathKind: PathPrefix, Path: "/", Query: red}, Match{PathKind: PathPrefix, Path: "/"}, false},
		"regex and its text":  {Match{PathKind: PathRegex, Path: "/a"}, Match{PathKind: PathPrefix, Path: "/a"}, false},
		"exact root":          {Match{PathKind: PathExact, Path: "/"}, Match{PathKind: PathPrefix, Path: "/a"}, false},
		"one case and any":    {Match{PathKind: PathPrefix, Path: "/a"}, Match{PathKind: PathPrefix, Path: "/a", IgnoreCase: true}, false},
		"prefix and segments": {Match{PathKind: PathPrefix, Path: "/a"}, Match{PathKind: PathSegments, Path: "/a"}, true},
	} {
		testenv.Equal(t, name, c.wide.Covers(&c.narrow), c.want)
	}
}

func TestHostConditionIsCertainOnlyIfItIsExactAndIgnoresCase(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]PortSet{`(?i)a\.test`: WithoutPort, `a\.test`: 0, `(?i)a\.test(:80)?`: 0} {
		h := new(hostCondition(ValueRegex, pattern)).Host()
		testenv.Equal(t, pattern, h.Certain(), want)
	}
	testenv.Equal(t, "single literal", new(hostCondition(ValueRegex, `a\.test`)).Host().Name, "a.test")
}
