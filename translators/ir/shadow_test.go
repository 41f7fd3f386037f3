package ir_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func sampleHosts() (hosts []string) {
	for _, name := range []string{"a.test", "A.test", "a.test.", "b.test", "x.a.test", "xa.test", "a.example", "[::1]"} {
		hosts = append(hosts, name, name+":80", name+":81")
	}
	return hosts
}

// hostConditions returns conditions on the host, and for each an equivalent regular expression.
func hostConditions() (all []ir.ValueMatch, meaning map[ir.ValueMatch]*regexp.Regexp) {
	meaning = map[ir.ValueMatch]*regexp.Regexp{}
	add := func(kind ir.ValueKind, value string, ignoreCase bool, pattern string) {
		c := ir.ValueMatch{Name: ir.HostHeader, Kind: kind, Value: value, IgnoreCase: ignoreCase}
		all, meaning[c] = append(all, c), regexp.MustCompile("^(?:"+pattern+")$")
	}
	for _, flags := range []string{"", "(?i)"} {
		for _, v := range strings.Fields("a.test a.test: a.test:8 a.test:80 a.test. x.a.test .test .test:80 a. :80 80 [::1] *.test") {
			add(ir.ValueExact, v, flags != "", flags+regexp.QuoteMeta(v))
			add(ir.ValuePrefix, v, flags != "", flags+regexp.QuoteMeta(v)+".*")
			add(ir.ValueSuffix, v, flags != "", flags+".*"+regexp.QuoteMeta(v))
		}
		for _, name := range strings.Fields(`a\.test ^b\.test a.test .+\.test [^.]+\.test .*a\.test (a|xa)\.test`) {
			for _, end := range strings.Fields(`$ \.? (:[0-9]*)? \.?(?::.*)? :80 (:80)? :\d+`) {
				add(ir.ValueRegex, flags+name+end, false, flags+name+end)
			}
		}
	}
	return all, meaning
}

func TestHostBoundsItsCondition(t *testing.T) {
	t.Parallel()
	all, meaning := hostConditions()
	for _, c := range all {
		h := c.Host()
		for _, host := range sampleHosts() {
			name, ports := strings.ToLower(hostname.WithoutPort(host)), ir.WithoutPort
			if len(name) < len(host) {
				ports = ir.WithPort
			}
			possible := h.MayMatch(name) && h.Possible&ports != 0
			certain := h.Name == name && h.Certain()&ports != 0
			matches := meaning[c].MatchString(host)
			if matches && !possible {
				t.Errorf("%+v matches %s, but is decoded as %+v", c, host, h)
			}
			if certain && !matches {
				t.Errorf("%+v does not match %s, but is decoded as %+v", c, host, h)
			}
		}
	}
}

func TestHostIgnoresTheSpellingOfARegex(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{`(?i).+\.a\.test(:[0-9]*)?`, `^(?i:.+\x2eA\.test)(?::\d*)?$`, `.*(?i)\.a\.test(?::.*)?`} {
		c := ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueRegex, Value: pattern}
		if h := c.Host(); h.Name != "*.a.test" || h.Certain() != ir.AllPorts {
			t.Errorf("%s is decoded as %+v", pattern, h)
		}
	}
}

func TestShadowedRouteGetsNoRequest(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	all, meaning := hostConditions()
	matches := func(r *ir.Route, host string) bool {
		return !slices.ContainsFunc(r.Match.Headers, func(c ir.ValueMatch) bool {
			invert := c.Invert
			c.Invert = false
			return meaning[c].MatchString(host) == invert
		})
	}
	for range 10_000 {
		domain := []string{"*", "*.test", "a.test", "a.test:80", "a.*"}[random.IntN(5)]
		v, ignorePort := &ir.VirtualHost{Domains: []string{domain}}, random.IntN(2) == 0
		for range 4 {
			r := &ir.Route{Match: prefix("/")}
			for range random.IntN(3) {
				c := all[random.IntN(len(all))]
				c.Invert = random.IntN(4) == 0
				r.Match.Headers = append(r.Match.Headers, c)
			}
			v.Routes = append(v.Routes, r)
		}
		search := ir.NewShadowSearch(v, ignorePort, func(*ir.Route) bool { return true })
		for _, host := range sampleHosts() {
			compared := strings.ToLower(host)
			if ignorePort {
				compared = hostname.WithoutPort(compared)
			}
			i := slices.IndexFunc(v.Routes, func(r *ir.Route) bool { return matches(r, host) })
			if i < 0 || !hostname.Covers(domain, compared) {
				continue
			}
			r := v.Routes[i]
			by, whole := search.Find(i)
			if whole || search.Ports(r) == 0 {
				t.Fatalf("on %s, %s reaches %+v, which counts as unreachable behind %+v", domain, host, r.Match, by)
			}
			if scanned := slices.ContainsFunc(v.Routes[:i], func(w *ir.Route) bool { return search.Covers(w, r) }); scanned != (by != nil) {
				t.Fatalf("on %s, the index and a scan disagree on %+v", domain, r.Match)
			}
		}
	}
}

func TestRegexShadowsExactlyThePathsThatItMatches(t *testing.T) {
	t.Parallel()
	patterns := strings.Fields(`.* /.* /.+ /a.* ^/a/.*$ /a/.+ /a(/.*)? /a(/|$)(.*) (?i)/A/.* /a/[^/]+ /b.*|/a/b /(a|b)/.* /a.*b /a/b /a$.* /a/b\b.*x`)
	endings := map[ir.PathKind][]string{ir.PathExact: {""}, ir.PathSegments: {"", "/", "/x/y"}, ir.PathPrefix: {"", "x", "/", "/x/y"}}
	for _, pattern := range patterns {
		re := regexp.MustCompile("^(?:" + pattern + ")$")
		for kind := range endings {
			for _, path := range []string{"/a", "/ab", "/a/b", "/b/c"} {
				want := !slices.ContainsFunc(endings[kind], func(end string) bool { return !re.MatchString(path + end) })
				if got := regexShadows(pattern, ir.Match{PathKind: kind, Path: path}); got != want {
					t.Errorf("%s before %s %s: shadowed is %t", pattern, kind, path, got)
				}
			}
		}
	}
	if regexShadows(`/a\b.*`, prefix("/a")) {
		t.Error("/ax reaches the prefix /a")
	}
	if regexShadows(`/a.*`, ir.Match{PathKind: ir.PathExact, Path: "/a", IgnoreCase: true}) {
		t.Error("/A reaches the path that ignores case")
	}
}

func regexShadows(pattern string, later ir.Match) bool {
	routes := []*ir.Route{{Match: ir.Match{PathKind: ir.PathRegex, Path: pattern}}, {Match: later}}
	search := ir.NewShadowSearch(&ir.VirtualHost{Routes: routes}, true, func(*ir.Route) bool { return true })
	search.RunRegexes = true
	_, whole := search.Find(1)
	return whole
}

func TestRouteIsShadowedIfEachDomainHasAnEarlierRoute(t *testing.T) {
	t.Parallel()
	routes := []*ir.Route{{Match: prefix("/")}, {Match: prefix("/")}, {Match: prefix("/")}}
	for i, name := range []string{"a.test", "b.test"} {
		routes[i].Match.Headers = []ir.ValueMatch{{Name: ir.HostHeader, Kind: ir.ValueExact, Value: name, IgnoreCase: true}}
	}
	for domains, want := range map[string]bool{"a.test b.test": true, "a.test b.test c.test": false, "*.test a.test": false} {
		search := ir.NewShadowSearch(&ir.VirtualHost{Domains: strings.Fields(domains), Routes: routes}, false, func(*ir.Route) bool { return true })
		if _, whole := search.Find(2); whole != want {
			t.Errorf("%s: shadowed is %t", domains, whole)
		}
	}
}
