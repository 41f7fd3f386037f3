package simulator

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/internal/pass/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These tests check that the layout changes no response when it moves excluded hosts, or joins the hosts of heavy routes.

// exclusion returns conditions that reject a name or wildcard. Most are those of a Tenant or an Ingress.
func (g *generator) exclusion(pattern string) []ir.ValueMatch {
	not := func(kind ir.ValueKind, value string) ir.ValueMatch {
		return ir.ValueMatch{Name: ir.HostHeader, Kind: kind, Value: value, Invert: true, IgnoreCase: kind != ir.ValueRegex && g.chance(97)}
	}
	suffix, isWildcard := strings.CutPrefix(pattern, "*")
	switch {
	case isWildcard && g.chance(5):
		return []ir.ValueMatch{not(ir.ValueSuffix, suffix)}
	case !isWildcard && g.chance(40):
		all := []ir.ValueMatch{not(ir.ValueExact, pattern), not(ir.ValuePrefix, pattern+":"), not(ir.ValueExact, pattern+"."), not(ir.ValuePrefix, pattern+".:")}
		return pick(g, all, all, all, all, all[:1], all[1:], []ir.ValueMatch{not(ir.ValueExact, pattern+":81")})
	}
	start, end := "(?i)", `\.?(:[0-9]*)?`
	if isWildcard {
		start += pick(g, ".+", ".+", ".+", "[^.]+", ".*")
	}
	if g.chance(10) {
		end = pick(g, "", `(:[0-9]*)?`, `\.?(:81)?`)
	}
	return []ir.ValueMatch{not(ir.ValueRegex, start+regexp.QuoteMeta(suffix)+end)}
}

// excludingRoutes returns wide routes, most of which exclude one of a few sets of the patterns. Some routes are heavy.
func (g *generator) excludingRoutes(count int, patterns []string) (routes []*ir.Route) {
	sets := [][]ir.ValueMatch{nil}
	for range 1 + g.IntN(3) {
		var set []ir.ValueMatch
		share := pick(g, 10, 50, 90)
		for _, pattern := range patterns {
			if g.chance(share) {
				set = append(set, g.exclusion(pattern)...)
			}
		}
		sets = append(sets, set, set, set)
	}
	heavy, heavyShare := &ir.CORS{Origins: slices.Repeat([]string{"https://a.example"}, 1000)}, pick(g, 0, 0, 20)
	for i := range count {
		r := g.hostRoutes([][]ir.ValueMatch{pick(g, sets...)}, 0)[0]
		if i < count-12 { // The last routes are enough to match most requests.
			r.Match.Path += fmt.Sprint("/", i)
		}
		if g.chance(heavyShare) {
			r.CORS = heavy
		}
		routes = append(routes, r)
	}
	return routes
}

// excludingConfig returns a random route configuration, and names for requests. A name has no route, routes in the virtual host for
// "*" as a Mapping has, or its own virtual host as an HTTPRoute has.
func (g *generator) excludingConfig(name string) (c *ir.RouteConfig, names []string) {
	c = &ir.RouteConfig{Name: name, IgnorePort: g.chance(60)}
	var patterns []string
	for i := range pick(g, 4, 12, 30) {
		host := fmt.Sprintf("h%d.%s", i/2, []string{"test", "apps.test"}[i%2])
		patterns = append(patterns, host, "*."+host)
		names = append(names, host, host, host+".", "a."+host, "a.b."+host, "a."+host+".")
		if g.chance(20) {
			patterns = append(patterns, "a."+host)
		}
	}
	wide := g.excludingRoutes(pick(g, 3, 12, 70), patterns)
	add := func(own []*ir.Route, domains ...string) {
		routes := slices.Insert(slices.Clone(wide), g.IntN(len(wide)), own...)
		c.VirtualHosts = append(c.VirtualHosts, &ir.VirtualHost{Name: domains[0], Domains: domains, Routes: routes})
	}
	withPorts := func(pattern string) []string {
		domains := []string{pattern}
		if !c.IgnorePort && g.chance(50) {
			domains = append(domains, pattern+":81")
		}
		if !c.IgnorePort && pattern[0] != '*' && g.chance(50) {
			domains = append(domains, pattern+ir.AnyPort)
		}
		return domains
	}
	var named []*ir.Route
	hostShare, common := pick(g, 0, 30, 80), g.hostRoutes([][]ir.ValueMatch{nil}, 0)
	for _, pattern := range patterns {
		switch {
		case g.chance(hostShare):
			add(pick(g, nil, common, g.hostRoutes([][]ir.ValueMatch{nil}, 0), g.hostRoutes([][]ir.ValueMatch{nil}, 0)), withPorts(pattern)...)
		case pattern[0] != '*' && g.chance(70):
			for range pick(g, 1, 6) {
				named = append(named, g.hostRoutes(g.hostConditions(pattern), 0)...)
			}
		}
	}
	if g.chance(50) {
		add(nil, withPorts("*.apps.test")...)
	}
	if g.chance(10) {
		add(nil, pick(g, "h1.*", "*1", "*:81", "*st"))
	}
	add(named, "*")
	slices.SortFunc(c.VirtualHosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
	return c, names
}

// editedConfig returns c without some of its virtual hosts and routes.
func (g *generator) editedConfig(c *ir.RouteConfig) *ir.RouteConfig {
	out := new(*c)
	out.IgnorePort = c.IgnorePort != g.chance(5)
	out.VirtualHosts = ir.Replace(c.VirtualHosts, func(v *ir.VirtualHost) *ir.VirtualHost {
		switch {
		case g.chance(10):
			return nil
		case g.chance(10):
			v = new(*v)
			v.Routes = slices.DeleteFunc(slices.Clone(v.Routes), func(*ir.Route) bool { return g.chance(10) })
		}
		return v
	})
	return out
}

func countExclusions(p *ir.Program) (count int) {
	for r := range ir.AllRoutes(p.RouteConfigs) {
		for _, c := range r.Match.Headers {
			if c.Name == ir.HostHeader && c.Invert {
				count++
			}
		}
	}
	return count
}

func TestLayoutKeepsResponsesOfExcludedHosts(t *testing.T) {
	t.Parallel()
	var incremental layout.Layout
	seeds := testenv.Effort(20, 100, 3000)
	statuses := map[uint32]int{}
	reduced := 0
	for seed := range seeds {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 29))}
		original, names := g.excludingConfig("c")
		for edit, c := range []*ir.RouteConfig{original, g.editedConfig(original), g.editedConfig(original)} {
			p := &ir.Program{Listeners: []*ir.Listener{layoutListener(seed, c.Name)}, RouteConfigs: []*ir.RouteConfig{c}}
			arranged := incremental.Apply(p)
			if !reflect.DeepEqual(arranged.RouteConfigs, new(layout.Layout).Apply(p).RouteConfigs) {
				t.Fatalf("seed %d, edit %d: the result depends on earlier programs", seed, edit)
			}
			var domains []string
			for _, v := range arranged.RouteConfigs[0].VirtualHosts {
				domains = append(domains, v.Domains...)
			}
			slices.Sort(domains)
			if len(slices.Compact(domains)) != len(domains) {
				t.Fatalf("seed %d, edit %d: a domain is in two virtual hosts", seed, edit)
			}
			if 2*countExclusions(arranged) < countExclusions(p) {
				reduced++
			}
			for range 60 {
				r := g.layoutRequest(p.Listeners[0], names)
				r.Brief = true
				before, after := Simulate(p, r), Simulate(arranged, r)
				if !slices.Equal(responses(before), responses(after)) {
					t.Fatalf("seed %d, edit %d: the layout changes the response\n%s\nto\n%s", seed, edit, before.Text(), after.Text())
				}
				statuses[before.Outcomes[0].Status]++
			}
		}
	}
	if reduced < seeds || min(statuses[200], statuses[404]) < 30*seeds {
		t.Errorf("the inputs are too simple: %d tables lose most exclusions, and the statuses are %v", reduced, statuses)
	}
}
