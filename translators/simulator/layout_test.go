package simulator

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/internal/pass/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These tests use the simulator to check that package layout changes no response.

// layoutNames has names that are prefixes and suffixes of each other.
var layoutNames = []string{"a.test", "a.test.", "a.test.x", "b.a.test", "c.b.a.test", "b.test", "a.example", "h1"}

// hostConditions returns the conditions of one route for the name, or of two routes that differ only in these.
func (g *generator) hostConditions(name string) [][]ir.ValueMatch {
	is := func(kind ir.ValueKind, value string) ir.ValueMatch {
		return ir.ValueMatch{Name: ":authority", Kind: kind, Value: value, IgnoreCase: kind != ir.ValueRegex && g.chance(90)}
	}
	not := func(c ir.ValueMatch) ir.ValueMatch { c.Invert = true; return c }
	regex := func(head, name string) ir.ValueMatch {
		return is(ir.ValueRegex, pick(g, "(?i)", "(?i)", "", "^")+head+regexp.QuoteMeta(name)+pick(g, "", `(:[0-9]*)?`, `(?::[0-9]*)?`, `\.?(?::.*)?`, `\.?(:[0-9]*)?`, "|h1"))
	}
	suffix := pick(g, ".test", ".a.test", ".b.a.test", ".example", ".test.", "a.test")
	switch g.IntN(12) {
	case 0, 1, 2:
		return [][]ir.ValueMatch{{is(ir.ValueExact, name)}, {is(ir.ValuePrefix, name+":")}}
	case 3, 4:
		return [][]ir.ValueMatch{{is(ir.ValueExact, name)}}
	case 5:
		return [][]ir.ValueMatch{{pick(g, is(ir.ValueExact, name+":81"), is(ir.ValuePrefix, name+":"), is(ir.ValuePrefix, name), is(ir.ValueExact, strings.ToUpper(name)))}}
	case 6:
		return [][]ir.ValueMatch{{regex("", name)}}
	case 7:
		return [][]ir.ValueMatch{{is(ir.ValuePrefix, name), regex("", name)}}
	case 8:
		return [][]ir.ValueMatch{{is(ir.ValueSuffix, suffix+pick(g, "", "", ":81"))}}
	case 9:
		except := []ir.ValueMatch{regex(pick(g, ".+", "[^.]+", ".*"), suffix), not(is(ir.ValueExact, name)), not(is(ir.ValuePrefix, name+":"))}
		return [][]ir.ValueMatch{except[:1+g.IntN(3)]}
	case 10:
		return [][]ir.ValueMatch{{not(regex("", name))}}
	}
	return [][]ir.ValueMatch{nil}
}

// hostRoutes returns a route for each list of conditions. They are redirects to HTTPS with the given chance.
func (g *generator) hostRoutes(conditions [][]ir.ValueMatch, redirects int) (routes []*ir.Route) {
	name := fmt.Sprint("r", g.Uint32())
	r := &ir.Route{Name: name, Direct: &ir.DirectResponse{Status: 200, Body: name},
		ResponseHeaders: ir.HeaderChanges{Add: []ir.HeaderValue{{Name: "x-route", Value: name}, {Name: "x-path", Value: "%REQ(:PATH)%"}}}}
	if g.chance(redirects) {
		r = &ir.Route{Name: "insecure-redirect", Own: true, Role: ir.RoleRedirect, Redirect: &ir.Redirect{HTTPS: true, Code: 301}, Origins: []ir.Origin{{Name: name}}}
	}
	r.Match = ir.Match{PathKind: pick(g, ir.PathPrefix, ir.PathExact, ir.PathSegments), Path: pick(g, "/a", "/a/", "/a/b", "/ab", "/b", "/c", "/d"), IgnoreCase: g.chance(10)}
	for _, headers := range conditions {
		routes = append(routes, new(*r))
		routes[len(routes)-1].Match.Headers = headers
		if g.chance(5) { // the routes then differ in more than their host conditions
			routes[len(routes)-1].Match.IgnoreCase = !r.Match.IgnoreCase
		}
	}
	return routes
}

// layoutConfig returns a random route configuration and the names in it. A large one has many hosts and many routes for all of them.
func (g *generator) layoutConfig(name string, large bool) (*ir.RouteConfig, []string) {
	c, names := &ir.RouteConfig{Name: name, IgnorePort: g.chance(50)}, slices.Clone(layoutNames)
	domains := []string{"*.test", "*.a.test", "*test", "*.test:81", "*:81", "*1", "a.*", "a.test", "a.test:*", "a.test:81", "a.test:8*", "b.a.test", "b.test", "h1"}
	g.Shuffle(len(domains), func(i, j int) { domains[i], domains[j] = domains[j], domains[i] })
	domains = domains[:g.IntN(7)]
	if large || g.chance(70) {
		domains = append(domains, "*")
	}
	redirects := pick(g, 0, 0, 50, 100)
	var shared []*ir.Route
	for i := 0; large && i < 60; i++ {
		names = append(names, fmt.Sprintf("n%d", i))
		r := g.hostRoutes([][]ir.ValueMatch{nil}, redirects)[0]
		if shared = append(shared, r); g.chance(90) {
			r.Match.Path += fmt.Sprint("/", i)
		}
	}
	add := func(domains []string, routes []*ir.Route) {
		all := slices.Clone(shared)
		for _, r := range routes {
			at := g.IntN(len(all) + 1)
			if len(all) > 0 && g.chance(90) { // after the previous route, which may differ only in its host conditions
				at = slices.Index(all, routes[max(0, slices.Index(routes, r)-1)]) + 1
			}
			all = slices.Insert(all, at, r)
		}
		c.VirtualHosts = append(c.VirtualHosts, &ir.VirtualHost{Name: domains[0], Domains: domains, Routes: all})
	}
	if large && g.chance(50) {
		for _, name := range slices.Clone(names[len(layoutNames):]) {
			wildcard := "*." + name + ".net"
			names = append(names, "a."+name+".net", "a.b."+name+".net", "a."+name+".net.n7.net")
			add(pick(g, []string{name}, []string{name, name + ":*"}, []string{name, "a." + name + ".net"}, []string{wildcard}, []string{wildcard, name},
				[]string{wildcard, wildcard + ":81"}, []string{wildcard + ":81"}), g.hostRoutes([][]ir.ValueMatch{nil}, redirects))
			if g.chance(20) {
				add([]string{"*.b." + name + ".net"}, g.hostRoutes(g.hostConditions("a.b."+name+".net"), redirects))
			}
		}
	}
	for len(domains) > 0 {
		n, count := min(len(domains), 1+g.IntN(2)), g.IntN(12)
		if large && n == len(domains) {
			count = 150
		}
		var routes []*ir.Route
		for range count {
			routes = append(routes, g.hostRoutes(g.hostConditions(pick(g, names...)), redirects)...)
		}
		add(domains[:n], routes)
		domains = domains[n:]
	}
	slices.SortFunc(c.VirtualHosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
	return c, names
}

func layoutListener(i int, config string) *ir.Listener {
	http := &ir.HTTPChain{RouteConfig: config, StatPrefix: "test", Settings: &ir.HTTPSettings{UseRemoteAddress: true}, StripTrailingHostDot: i%5 == 4}
	return &ir.Listener{Name: config, Address: fmt.Sprintf("127.0.3.%d", i%250+1), Chains: []*ir.FilterChain{{Name: "clear", HTTP: http}}}
}

func (g *generator) layoutRequest(l *ir.Listener, names []string) Request {
	host := pick(g, names...)
	switch g.IntN(10) {
	case 0:
		host = strings.ToUpper(host)
	case 1:
		host = pick(g, "x."+host, "."+host, host+".", ".test", "other")
	}
	return Request{Listener: l.Name, Port: l.Port, Scheme: "http", Method: "GET", Host: host + pick(g, "", "", "", ":81", ":82", ":91"),
		Path: pick(g, "/a", "/a/", "/a/b", "/A/b", "/ab", "/b", "/c", "/d", "/a/7", "/e")}
}

// responses returns the outcomes without the details that a client cannot see.
func responses(trace Trace) (out []string) {
	for _, o := range trace.Outcomes {
		out = append(out, fmt.Sprint(o.Share, o.Kind, o.Status, o.Route, o.Location, o.Body))
	}
	return out
}

func TestLayoutKeepsResponses(t *testing.T) {
	changed, buckets, matched := 0, 0, 0
	selectors := map[ir.ValueKind]bool{}
	var incremental layout.Layout
	for seed := range 300 {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 27))}
		large := seed%25 == 0
		c, names := g.layoutConfig("c", large)
		p := &ir.Program{Listeners: []*ir.Listener{layoutListener(seed, c.Name)}, RouteConfigs: []*ir.RouteConfig{c}}
		arranged := incremental.Apply(p)
		if arranged.RouteConfigs[0] != c {
			changed++
		}
		domains := map[string]bool{}
		for _, v := range arranged.RouteConfigs[0].VirtualHosts {
			for _, d := range v.Domains {
				if domains[d] {
					t.Fatalf("seed %d: domain %q is in two virtual hosts", seed, d)
				}
				domains[d] = true
			}
			if large && len(v.Domains) > 8 {
				buckets++
			}
		}
		for r := range ir.AllRoutes(arranged.RouteConfigs) {
			if r.Match.Domain != "" {
				selectors[r.Match.Headers[0].Kind] = true
			}
		}
		for range 50 + 2*len(names) {
			r := g.layoutRequest(p.Listeners[0], names)
			before, after := Simulate(p, r), Simulate(arranged, r)
			if !slices.Equal(responses(before), responses(after)) {
				t.Fatalf("seed %d: the layout changes the response\n%s\nto\n%s", seed, before.Text(), after.Text())
			}
			if before.Outcomes[0].Route != "" {
				matched++
			}
		}
		// After edits of some virtual hosts, the cached result must equal a new one.
		for edit := range 3 {
			edited := new(*c)
			edited.IgnorePort = c.IgnorePort != g.chance(10)
			edited.VirtualHosts = ir.Replace(c.VirtualHosts, func(v *ir.VirtualHost) *ir.VirtualHost {
				if edit == 1 && g.chance(20) {
					return nil
				}
				if g.chance(30) {
					v = new(*v)
					v.Routes = slices.DeleteFunc(slices.Clone(v.Routes), func(*ir.Route) bool { return g.chance(10) })
				}
				return v
			})
			p.RouteConfigs = []*ir.RouteConfig{edited}
			cached, _ := json.Marshal(incremental.Apply(p))
			if fresh, err := json.Marshal(new(layout.Layout).Apply(p)); err != nil || !bytes.Equal(cached, fresh) {
				t.Fatalf("seed %d, edit %d: the result depends on earlier programs", seed, edit)
			}
		}
	}
	if changed < 200 || buckets < 5 || matched < 3000 || len(selectors) != 3 {
		t.Errorf("the inputs are too simple: %d tables changed, %d buckets with %v, %d requests with a route", changed, buckets, selectors, matched)
	}
}

// TestLayoutAgainstEnvoy compares a real Envoy that runs the arranged program with the simulation of the original.
func TestLayoutAgainstEnvoy(t *testing.T) {
	testenv.Envoy(t)
	g := &generator{Rand: rand.New(rand.NewPCG(1, 27))}
	p, names := &ir.Program{}, map[*ir.Listener][]string{}
	for i := range 40 {
		name := fmt.Sprintf("c%02d", i)
		var c *ir.RouteConfig
		var hosts []string
		if i < 30 {
			c, hosts = g.layoutConfig(name, i%10 == 0)
		} else {
			c, hosts = g.excludingConfig(name)
		}
		l := layoutListener(i, c.Name)
		l.Chains[0].HTTP.StripTrailingHostDot = false
		p.Listeners, p.RouteConfigs, names[l] = append(p.Listeners, l), append(p.RouteConfigs, c), hosts
	}
	ports := startEnvoy(t, staticConfig(t, new(layout.Layout).Apply(p)))
	c := &client{connections: map[string]*clientConn{}}
	defer c.close()
	for _, l := range p.Listeners {
		l.Port = ports[l.Name]
		for range 40 + len(names[l]) {
			r := g.layoutRequest(l, names[l])
			trace := Simulate(p, r)
			have, err := c.send(net.JoinHostPort(l.Address, strconv.Itoa(int(l.Port))), r)
			if err != nil {
				t.Fatalf("%s: %v", r, err)
			}
			if have.status == 301 { // redirects to HTTPS do not add x-route
				have.route = "insecure-redirect"
			}
			if problem := diffTrace(&trace, have, nil); problem != "" {
				t.Fatalf("%s at %s: %s\n%s", r, l.Name, problem, trace.Text())
			}
		}
	}
}
