package ir_test

import (
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func prefix(path string) ir.Match   { return ir.Match{PathKind: ir.PathPrefix, Path: path} }
func exact(path string) ir.Match    { return ir.Match{PathKind: ir.PathExact, Path: path} }
func segments(path string) ir.Match { return ir.Match{PathKind: ir.PathSegments, Path: path} }
func regex(path string) ir.Match    { return ir.Match{PathKind: ir.PathRegex, Path: path} }

func anyCase(m ir.Match) ir.Match {
	m.IgnoreCase = true
	return m
}

func share(m ir.Match, percent uint32) ir.Match {
	m.Fraction = &ir.Fraction{Numerator: percent, Denominator: 100}
	return m
}

func withHeader(m ir.Match, value string) ir.Match {
	m.Headers = []ir.ValueMatch{{Name: "x-team", Kind: ir.ValueExact, Value: value}}
	return m
}

func TestCoversAndMayOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		a, b             ir.Match
		covers, overlaps bool
	}{
		"longer prefix":                   {prefix("/a"), prefix("/ab"), true, true},
		"shorter prefix":                  {prefix("/ab"), prefix("/a"), false, true},
		"other prefix":                    {prefix("/a"), prefix("/b"), false, false},
		"segments and their own path":     {segments("/a/"), exact("/a"), true, true},
		"segments and a string prefix":    {segments("/a"), prefix("/a"), false, true},
		"segments and a longer segment":   {segments("/a"), prefix("/ab"), false, false},
		"segments drop a trailing slash":  {prefix("/a/"), segments("/a/"), false, true},
		"exact path and a longer prefix":  {exact("/a"), prefix("/ab"), false, false},
		"root and any case":               {prefix("/"), anyCase(prefix("/a")), true, true},
		"root segments and a regex":       {segments("/"), regex(".*"), true, true},
		"one case and any case":           {prefix("/a"), anyCase(prefix("/A")), false, true},
		"any case and one case":           {anyCase(prefix("/a")), prefix("/A/b"), true, true},
		"different case":                  {prefix("/a"), prefix("/A"), false, false},
		"only ASCII letters have a case":  {anyCase(prefix("/ä")), prefix("/Ä"), false, false},
		"regexes keep their case":         {anyCase(regex(`/\d`)), regex(`/\D`), false, true},
		"regex below a prefix":            {prefix("/a"), regex("/a/.*"), false, true},
		"regex with another prefix":       {prefix("/a"), regex("/b/(a|b)"), false, false},
		"regex with alternatives":         {prefix("/a"), regex("/b|/a"), false, true},
		"invalid regex":                   {prefix("/a"), regex("/b("), false, true},
		"additional header":               {prefix("/"), withHeader(prefix("/"), "red"), true, true},
		"other header value":              {withHeader(prefix("/"), "red"), withHeader(prefix("/"), "blue"), false, true},
		"fraction and all requests":       {share(prefix("/"), 50), prefix("/"), false, true},
		"equal fractions":                 {share(prefix("/"), 50), share(prefix("/a"), 50), true, true},
		"fraction and a greater fraction": {share(prefix("/"), 50), share(prefix("/"), 60), false, true},
	} {
		if got := c.a.Covers(&c.b); got != c.covers {
			t.Errorf("%s: Covers = %v", name, got)
		}
		if ab, ba := c.a.MayOverlap(&c.b), c.b.MayOverlap(&c.a); ab != c.overlaps || ba != c.overlaps {
			t.Errorf("%s: MayOverlap = %v, and %v in reverse", name, ab, ba)
		}
	}
}

// sampleRequests returns every path of up to four more characters of "aAb/", and short ones with headers and a query.
func sampleRequests() (requests []simulator.Request) {
	paths := []string{"/"}
	for i := 0; len(paths[i]) < 5; i++ {
		for _, c := range "aAb/" {
			paths = append(paths, paths[i]+string(c))
		}
	}
	for _, path := range paths {
		r := simulator.Request{Method: "GET", Scheme: "http", Host: "example.com", Port: 80, Path: path}
		red, query := r, r
		red.Headers, query.Path = []simulator.Header{{Name: "x-team", Value: "red"}}, path+"?q=1"
		both := red
		both.Path = query.Path
		requests = append(requests, r, red, query, both)
	}
	return requests
}

func randomMatch(rng *rand.Rand) ir.Match {
	path := "/"
	for range rng.IntN(4) {
		path += string("aaAb//"[rng.IntN(6)])
	}
	m := []func(string) ir.Match{prefix, exact, segments, regex}[rng.IntN(4)](path)
	if m.PathKind == ir.PathRegex {
		m.Path = []string{"", "", "", "^", "(?i)"}[rng.IntN(5)] + path + []string{"", ".*", "?b", "*", "|/b.*", "[ab]+", `\w`, `\W`}[rng.IntN(8)]
	}
	m.IgnoreCase = rng.IntN(4) == 0
	switch rng.IntN(12) {
	case 0:
		m = withHeader(m, "red")
	case 1:
		m.Headers = []ir.ValueMatch{{Name: "x-team", Kind: ir.ValuePresent, Invert: true}}
	case 2:
		m.Query = []ir.ValueMatch{{Name: "q", Kind: ir.ValuePresent}}
	case 3:
		m = share(m, uint32(30+30*rng.IntN(2)))
	}
	return m
}

// serve returns the percentage of a request's repetitions that the last of the routes receives.
func serve(r simulator.Request, matches ...ir.Match) float64 {
	host := &ir.VirtualHost{Domains: []string{"*"}}
	for _, m := range matches {
		host.Routes = append(host.Routes, &ir.Route{Match: m, Direct: &ir.DirectResponse{Status: 200}})
	}
	p := &ir.Program{
		Listeners:    []*ir.Listener{{Port: 80, Chains: []*ir.FilterChain{{HTTP: &ir.HTTPChain{}}}}},
		RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{host}}},
	}
	for _, o := range simulator.Simulate(p, r).Outcomes {
		if o.Matched == host.Routes[len(matches)-1] {
			return o.Share
		}
	}
	return 0
}

// TestMatchesAgreeWithTheSimulator requires that Covers and MayOverlap are never wrong, and that they are exact for literal paths.
func TestMatchesAgreeWithTheSimulator(t *testing.T) {
	rng, requests := rand.New(rand.NewPCG(1, 2)), sampleRequests()
	matches, served := make([]ir.Match, 100), make([]big.Int, 100)
	for i := range matches {
		matches[i] = randomMatch(rng)
		for n, r := range requests {
			if serve(r, matches[i]) > 0 {
				served[i].SetBit(&served[i], n, 1)
			}
		}
	}
	literal := func(m ir.Match) bool {
		return m.PathKind != ir.PathRegex && len(m.Headers)+len(m.Query) == 0 && m.Fraction == nil
	}
	covering, disjoint := 0, 0
	for i, a := range matches {
		for j, b := range matches {
			common := new(big.Int).And(&served[i], &served[j])
			covers, overlaps := common.Cmp(&served[j]) == 0, common.Sign() != 0
			if covers && overlaps && a.Fraction != nil {
				covers = serve(requests[common.BitLen()-1], a, b) == 0
			}
			decidable := literal(a) && literal(b)
			if got := a.Covers(&b); got && !covers || !got && covers && decidable && !b.IgnoreCase {
				t.Fatalf("%+v covers %+v: got %v", a, b, got)
			} else if got {
				covering++
			}
			if got := a.MayOverlap(&b); !got && overlaps || got && !overlaps && decidable {
				t.Fatalf("%+v may overlap %+v: got %v", a, b, got)
			} else if !got {
				disjoint++
			}
		}
	}
	if covering < 400 || disjoint < 400 {
		t.Errorf("only %d pairs cover each other, and %d are disjoint", covering, disjoint)
	}
}
