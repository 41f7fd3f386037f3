package simulator

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// certificateProgram returns a listener with many certificates that have many routes in common, and the names of each certificate.
// Some certificates cannot share a route configuration. With excludesHosts, many common routes reject some of the names.
func (g *generator) certificateProgram(excludesHosts bool) (p *ir.Program, names [][]string) {
	misdirected := []*ir.Route{{Name: "misdirected", Own: true, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Direct: &ir.DirectResponse{Status: 421}}}
	fallback, l := pick(g, []string{"*"}, []string{"*"}, []string{"*.test", "other"}), layoutListener(0, "l")
	manager := *l.Chains[0].HTTP
	p, l.Chains, l.TLSInspector = &ir.Program{Listeners: []*ir.Listener{l}}, nil, true
	other := &ir.Route{Name: "port", Match: misdirected[0].Match, Direct: &ir.DirectResponse{Status: 204}}
	var excluded []ir.ValueMatch
	for i := 0; excludesHosts && i < 140; i += 4 {
		excluded = append(excluded, g.exclusion(fmt.Sprintf(pick(g, "h%d.test", "z.h%d.test", "*.h%d.test", "*.y.h%d.test"), i))...)
	}
	var shared []*ir.Route
	for i := range 160 {
		r := g.hostRoutes([][]ir.ValueMatch{nil}, 0)[0]
		if excludesHosts && g.chance(80) {
			r.Match.Headers = excluded
		}
		if shared = append(shared, r); g.chance(98) {
			r.Match.Path += fmt.Sprint("/", i)
		}
	}
	for i := range 140 {
		c := &ir.RouteConfig{Name: fmt.Sprintf("l/tls/%03d", i), IgnorePort: g.chance(75)}
		own, previous := []string{fmt.Sprintf("h%d.test", i)}, fmt.Sprintf("h%d.test", i-1)
		for _, more := range [][]string{{own[0] + ".test", "www." + own[0], own[0] + ".org", "twice.test"}, {"*." + own[0]}, {"x." + previous, "*.y." + previous}} {
			if g.chance(30) {
				own = append(own, pick(g, more...))
			}
		}
		// The requests of a certificate include names below its wildcard, which the next certificate may serve.
		names = append(names, append(strings.Fields(strings.ReplaceAll(strings.Join(own, " "), "*", "a")), "x."+own[0], "a.y."+own[0], "z."+own[0]))
		for rest := own; len(rest) > 0; {
			n, routes := 1+g.IntN(len(rest)), slices.Clone(shared)
			for range g.IntN(4) {
				routes = slices.Insert(routes, g.IntN(len(routes)), g.hostRoutes(g.hostConditions(pick(g, names[i]...)), 0)...)
			}
			v := &ir.VirtualHost{Name: rest[0], Routes: routes}
			for _, name := range rest[:n] {
				ports := []string{""}
				if !c.IgnorePort || g.chance(2) {
					ports = pick(g, ports, ports, []string{":81"}, []string{"", ":81"}, []string{"", ":*"}, []string{":*"})
				}
				for _, port := range ports {
					v.Domains = append(v.Domains, name+port)
				}
			}
			c.VirtualHosts, rest = append(c.VirtualHosts, v), rest[n:]
		}
		if !c.IgnorePort && g.chance(20) {
			c.VirtualHosts = append(c.VirtualHosts, &ir.VirtualHost{Name: "port", Domains: []string{own[0] + ":82"}, Routes: []*ir.Route{other}})
		}
		others := &ir.VirtualHost{Name: "misdirected", Domains: fallback, Routes: misdirected}
		if i > 20 && g.chance(3) {
			others.Domains = []string{pick(g, "*t", "*.test")}
		}
		if g.chance(70) {
			others.Domains = append(slices.Clip(others.Domains), "x."+own[0], "*.y."+own[0])
		}
		c.VirtualHosts = append(c.VirtualHosts, others)
		slices.SortFunc(c.VirtualHosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
		chain := &ir.FilterChain{Name: c.Name, Match: ir.ChainMatch{ServerNames: own[:1]}, TLS: &ir.DownstreamTLS{Certificates: []string{"test/cert"}}, HTTP: new(manager)}
		chain.HTTP.RouteConfig = c.Name
		p.RouteConfigs, l.Chains = append(p.RouteConfigs, c), append(l.Chains, chain)
	}
	return p, names
}

func TestSharedRouteConfigsKeepResponses(t *testing.T) {
	var incremental layout.Layout
	statuses := map[uint32]int{}
	for seed := range 4 {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 28))}
		p, names := g.certificateProgram(seed%2 == 1)
		var cold layout.Layout
		cold.ShareRouteConfigs(1 + seed/2)
		incremental.ShareRouteConfigs(1 + seed/2)
		arranged := incremental.Apply(p)
		if n := len(arranged.RouteConfigs); n > len(names)/2 {
			t.Fatalf("seed %d: %d route configurations remain", seed, n)
		}
		for range 2000 {
			own := 1 + g.IntN(len(names)-2)
			other := pick(g, own-1, own+1, g.IntN(len(names)))
			r := g.layoutRequest(p.Listeners[0], names[pick(g, own, own, other)])
			r.TLS, r.Scheme, r.SNI = true, "https", names[own][0]
			if g.chance(50) { // A client cannot choose the label.
				r.Headers = []Header{{ir.LabelHeader, arranged.Listeners[0].Chains[other].HTTP.Label}}
			}
			before, after := Simulate(p, r), Simulate(arranged, r)
			if !slices.Equal(responses(before), responses(after)) {
				t.Fatalf("seed %d: the layout changes the response\n%s\nto\n%s", seed, before.Text(), after.Text())
			}
			statuses[before.Outcomes[0].Status]++
		}
		// After edits, the cached result must equal a new one.
		p = new(*p)
		p.RouteConfigs = ir.Replace(p.RouteConfigs, func(c *ir.RouteConfig) *ir.RouteConfig {
			if g.chance(2) {
				return nil
			}
			if g.chance(10) {
				c = new(*c)
				c.IgnorePort = !c.IgnorePort
			}
			return c
		})
		cached, _ := json.Marshal(incremental.Apply(p))
		if fresh, err := json.Marshal(cold.Apply(p)); err != nil || !bytes.Equal(cached, fresh) {
			t.Fatalf("seed %d: the result depends on earlier programs", seed)
		}
	}
	if min(statuses[200], statuses[404], statuses[421]) < 500 {
		t.Errorf("the requests are too uniform: %v", statuses)
	}
}
