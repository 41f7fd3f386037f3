package simulator

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSegmentMatchEndsAtASlash(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ match, path, want string }{
		"same path":      {"/a", "/a", "/a"},
		"next segment":   {"/a", "/a/b", "/a"},
		"longer segment": {"/a", "/ab", ""},
		"other segment":  {"/a", "/b/c", ""},
		"root":           {"/", "/a", "/"},
	} {
		matched, ok := matchPath(&ir.Match{PathKind: ir.PathSegments, Path: c.match}, c.path)
		testenv.Equal(t, name, []any{matched, ok}, []any{c.want, c.want != ""})
	}
}

func TestValuesFoldOnlyASCIILetters(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		expected, value  string
		ignoreCase, want bool
	}{
		"case-sensitive": {"a", "A", false, false},
		"any case":       {"a", "A", true, true},
		"not ASCII":      {"ä", "Ä", true, false},
	} {
		testenv.Equal(t, name, MatchesValue(&ir.ValueMatch{Kind: ir.ValueExact, Value: c.expected, IgnoreCase: c.ignoreCase}, c.value), c.want)
	}
	testenv.Equal(t, "signs and digits", lowerASCII("/A1@"), "/a1@")
}

func TestDescriptionsCanHideValues(t *testing.T) {
	t.Parallel()
	absent := ir.ValueMatch{Name: "x-key", Kind: ir.ValuePresent, Invert: true}
	for name, c := range map[string]struct {
		condition ir.ValueMatch
		hides     bool
		want      string
	}{
		"shown value":      {exactValue("x-key", "b"), false, `header x-key is "a", expected "b"`},
		"hidden value":     {exactValue("x-key", "b"), true, "header x-key does not have the expected value"},
		"absent header":    {exactValue("x-other", "b"), true, "header x-other is absent, expected (hidden)"},
		"method is public": {exactValue(":method", "PUT"), true, `method is "GET", expected "PUT"`},
		"shown presence":   {absent, false, `header x-key is "a", expected absent`},
		"hidden presence":  {absent, true, "header x-key is present, expected absent"},
	} {
		x := received(t, &ir.HTTPChain{}, "http://a.test/", "x-key: a")
		x.hidesValues = c.hides
		testenv.Equal(t, name, mismatch(&ir.Match{Headers: []ir.ValueMatch{c.condition}}, x), c.want)
	}
}

func candidatesOf(trace Trace) (lines []string) {
	for _, c := range trace.Candidates {
		lines = append(lines, fmt.Sprintf("%s (%s): %s", c.Name, c.Match, c.Reason))
	}
	return lines
}

func TestTraceExplainsWhyRoutesAreNotSelected(t *testing.T) {
	t.Parallel()
	exact := func(path string) ir.Match { return ir.Match{PathKind: ir.PathExact, Path: path} }
	regex := func(path string) ir.Match { return ir.Match{PathKind: ir.PathRegex, Path: path} }
	share := func(n uint32) ir.Match {
		return ir.Match{PathKind: ir.PathPrefix, Path: "/", IgnoreCase: true, Fraction: &ir.Fraction{Numerator: n, Denominator: 100}}
	}
	red := prefixMatch("/", exactValue("x-team", "red"))
	for name, c := range map[string]struct {
		matches []ir.Match
		want    []string
	}{
		"partial regex":    {[]ir.Match{regex("/a")}, []string{`0 (regex "/a"): the regular expression matches only part of "/a/b" and must match all of it`}},
		"unrelated routes": {[]ir.Match{regex("/c"), regex("("), exact("/c"), exact("/"), prefixMatch("/c")}, nil},
		"case":             {[]ir.Match{prefixMatch("/A")}, []string{`0 (prefix "/A"): path "/a/b" differs in case`}},
		"trailing slash":   {[]ir.Match{exact("/a/b/")}, []string{`0 (path "/a/b/"): path "/a/b" differs in the trailing slash`}},
		"longer path":      {[]ir.Match{exact("/a")}, []string{`0 (path "/a"): path "/a/b" is longer, and the match is exact`}},
		"header":           {[]ir.Match{red}, []string{`0 (prefix "/", header x-team "red"): header x-team is absent, expected "red"`}},
		"later routes":     {[]ir.Match{prefixMatch("/"), red, exact("/a"), prefixMatch("/a")}, []string{`3 (prefix "/a"): also matches, but an earlier route takes precedence`}},
		"smaller fraction": {[]ir.Match{share(50), share(30), exact("/a")}, []string{`1 (prefix "/" (case-insensitive), 30 of 100 requests): a fraction of 30 in 100 leaves it no requests`}},
	} {
		var routes []*ir.Route
		for i, m := range c.matches {
			routes = append(routes, forwardTo(fmt.Sprint(i), m))
		}
		testenv.Equal(t, name, candidatesOf(simulate(t, routeProgram(routes...), "GET", "http://a.test/a/b")), c.want)
	}
}

func TestTraceExplainsWhyVirtualHostsAreNotSelected(t *testing.T) {
	t.Parallel()
	const hasPort = `the request's host "a.test:80" has a port, the domain has none`
	for name, c := range map[string]struct {
		domains []string
		host    string
		port    uint32
		want    []string
	}{
		"wider domain":        {[]string{"*", "*.test", "b.test"}, "a.test", 80, []string{`* (domain "*"): domain "*.test" is more specific`}},
		"port of the request": {[]string{"a.test", "b.test"}, "a.test:80", 81, []string{`a.test (domain "a.test"): ` + hasPort}},
		"port of the listener": {[]string{"a.test"}, "a.test:80", 80,
			[]string{`a.test (domain "a.test"): ` + hasPort + "; strip_matching_host_port: true in the Module resource removes it"}},
		"port of the domain":       {[]string{"a.test:80"}, "a.test", 80, []string{`a.test:80 (domain "a.test:80"): the domain has a port, the request's host "a.test" has none`}},
		"wider without the port":   {[]string{"*.test", "a.test:80"}, "a.test:80", 80, nil},
		"wider with the port":      {[]string{"*.test:80", "a.test"}, "a.test", 80, nil},
		"other port of the domain": {[]string{"*:80"}, "a.test:81", 80, nil},
	} {
		config := &ir.RouteConfig{}
		for _, d := range c.domains {
			config.VirtualHosts = append(config.VirtualHosts, &ir.VirtualHost{Name: d, Domains: []string{d}})
		}
		trace := Trace{Request: Request{Port: c.port}}
		pickVirtualHost(config, c.host, &trace)
		testenv.Equal(t, name, candidatesOf(trace), c.want)
	}
	testenv.Equal(t, "ignored port", routedHost(&ir.RouteConfig{IgnorePort: true}, "A.test:80"), "a.test")
}

func TestBriefTraceListsUnmetConditionsInsteadOfCandidates(t *testing.T) {
	t.Parallel()
	header := forwardTo("header", prefixMatch("/", exactValue("x-team", "red")))
	served := forwardTo("served", prefixMatch("/", exactValue(ir.HostHeader, "a.test"), exactValue(":method", "GET"), exactValue("x-team", "blue")))
	served.Features = []*ir.Feature{{GRPCWeb: &ir.GRPCWeb{}}}
	p := routeProgram(
		forwardTo("host", prefixMatch("/", exactValue(ir.HostHeader, "b.test"))), forwardTo("method", prefixMatch("/", exactValue(":method", "PUT"))),
		header, served, forwardTo("later", prefixMatch("/", exactValue("x-team", "green"))))
	p.Listeners = append(p.Listeners, &ir.Listener{Name: "second", Port: 81, Chains: p.Listeners[0].Chains})
	r := requestFor(t, "http://a.test/", "x-team: blue")
	r.Port = 82

	full := Simulate(p, r)
	testenv.Equal(t, "full", []any{full.Outcomes[0].Route, len(full.Outcomes[0].Filters), len(full.Candidates), len(full.Unmet)}, []any{"served", 1, 4, 0})
	r.Brief = true
	brief := Simulate(p, r)
	testenv.Equal(t, "brief", []any{brief.Outcomes[0].Route, len(brief.Outcomes[0].Filters), len(brief.Candidates)}, []any{"served", 0, 0})
	testenv.Equal(t, "unmet", brief.Unmet, []*ir.Match{&header.Match})
}

func TestTraceRecordsWhetherTheClientAddressSelectsTheRoute(t *testing.T) {
	t.Parallel()
	client := exactValue("x-forwarded-for", "192.0.2.1")
	for name, c := range map[string]struct {
		first, second ir.Match
		want          bool
	}{
		"forwarded for":         {prefixMatch("/", client), prefixMatch("/"), true},
		"external address":      {prefixMatch("/", exactValue("x-envoy-external-address", "192.0.2.1")), prefixMatch("/"), true},
		"other condition fails": {prefixMatch("/", client, exactValue("x-team", "red")), prefixMatch("/"), false},
		"earlier route":         {prefixMatch("/"), prefixMatch("/", client), false},
	} {
		p := routeProgram(forwardTo("first", c.first), forwardTo("second", c.second))
		testenv.Equal(t, name, simulate(t, p, "GET", "http://a.test/").ComparesClient, c.want)
	}
}

func TestCandidatesAreLimitedForEachKind(t *testing.T) {
	t.Parallel()
	var trace Trace
	for range maxCandidates + 2 {
		trace.addCandidate(Candidate{Kind: "route"})
	}
	trace.addCandidate(Candidate{Kind: "listener"})
	testenv.Equal(t, "listed and omitted", []int{len(trace.Candidates), trace.MoreCandidates}, []int{maxCandidates + 1, 2})
}

func TestLongerDomainOfALowerKindDoesNotTakePrecedence(t *testing.T) {
	t.Parallel()
	config := &ir.RouteConfig{VirtualHosts: []*ir.VirtualHost{{Name: "suffix", Domains: []string{"*.test"}}, {Name: "prefix", Domains: []string{"shop.tes*"}}}}
	testenv.Equal(t, "virtual host", pickVirtualHost(config, "shop.test", &Trace{}).Name, "suffix")
}

func TestEmptyQueryHasNoParameter(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "values", received(t, &ir.HTTPChain{}, "http://a.test/?").query(""), nil)
}

func TestRequestWithoutAnIDGetsOne(t *testing.T) {
	t.Parallel()
	present := prefixMatch("/", ir.ValueMatch{Name: "x-request-id", Kind: ir.ValuePresent})
	testenv.Equal(t, "mismatch", mismatch(&present, received(t, &ir.HTTPChain{}, "http://a.test/")), "")
}
