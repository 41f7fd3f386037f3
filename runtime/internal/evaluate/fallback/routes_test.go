package fallback

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// program has an HTTP listener and a TCP listener. Each route and the TCP chain belong to the namespace of the same name.
func program() *ir.Program {
	from := func(namespace string) []ir.Origin { return []ir.Origin{{Namespace: namespace, Name: "x"}} }
	p := &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "http"}}, Listeners: []*ir.Listener{
		{Name: "http", Port: 80, Origins: from("platform"), Chains: []*ir.FilterChain{{HTTP: &ir.HTTPChain{RouteConfig: "http"}}}},
		{Name: "tcp", Port: 5432, Chains: []*ir.FilterChain{{Name: "db", TCP: &ir.TCPChain{}, Origins: from("db")}}},
	}}
	for _, name := range []string{"red", "blue"} {
		route := &ir.Route{Name: name, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Forward: &ir.Forward{}, Origins: from(name)}
		p.RouteConfigs[0].VirtualHosts = append(p.RouteConfigs[0].VirtualHosts, &ir.VirtualHost{Name: name, Domains: []string{name}, Routes: []*ir.Route{route}})
	}
	return p
}

func TestApply(t *testing.T) {
	red := func(p *ir.Program) *ir.VirtualHost { return p.RouteConfigs[0].VirtualHosts[0] }
	for _, c := range []struct {
		name, affected string
		class          snapshot.Class
		// edit turns the program into the previous one. Without it, there is none.
		edit func(*ir.Program)
		open string
	}{
		{"no previous version", "red", snapshot.Closed, nil, "blue db"},
		{"TCP", "db", snapshot.Closed, nil, "red blue"},
		{"the listener's namespace", "platform", snapshot.Closed, nil, "db"},
		{"no guard", "red db", snapshot.Notice, nil, "red blue db"},
		{"unchanged", "red db", snapshot.Closed, func(*ir.Program) {}, "red blue db"},
		{"other destination", "red", snapshot.Closed, func(p *ir.Program) { red(p).Routes[0].Forward.PrefixRewrite = new("/v1") }, "red blue db"},
		{"lost guard", "red", snapshot.Closed, func(p *ir.Program) {
			red(p).Routes[0].Filters = ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{}}
		}, "blue db"},
		{"other path", "red", snapshot.Closed, func(p *ir.Program) { red(p).Routes[0].Match.Path = "/a" }, "blue db"},
		{"other domain", "red", snapshot.Closed, func(p *ir.Program) { red(p).Domains = []string{"internal"} }, "blue db"},
		{"other ports", "red db", snapshot.Closed, func(p *ir.Program) { p.Listeners[0].Port, p.Listeners[1].Port = 1, 2 }, "blue"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := Rejection{Class: c.class, Affects: func(origins []ir.Origin) bool {
				return slices.ContainsFunc(origins, func(o ir.Origin) bool { return slices.Contains(strings.Fields(c.affected), o.Namespace) })
			}}
			if c.edit != nil {
				r.Previous = program()
				c.edit(r.Previous)
			}
			var w ir.Rewriter[struct{}]
			given := program()
			p, closed := r.Apply(&w, given)
			again, _ := r.Apply(&w, given)
			var open []string
			for i, v := range p.RouteConfigs[0].VirtualHosts {
				if route := v.Routes[0]; route.Forward != nil {
					open = append(open, v.Name)
				} else if route.Direct.Status != 503 {
					t.Errorf("%s responds with %d, want 503", v.Name, route.Direct.Status)
				}
				if v != again.RouteConfigs[0].VirtualHosts[i] {
					t.Errorf("%s has another pointer in the next call", v.Name)
				}
			}
			if len(p.Listeners) == 2 {
				open = append(open, "db")
			}
			if got := strings.Join(open, " "); got != c.open || len(open)+len(closed) != 3 {
				t.Errorf("open are %q, want %q; reported as closed are %v", got, c.open, closed)
			}
		})
	}
}

func TestNewDefaultsKeepTheStoredDigests(t *testing.T) {
	t.Parallel()
	withDefaults := func(areNew bool) *ir.Program {
		p := program()
		p.Listeners[0].Chains[0].HTTP.ProtectForwardingHeaders = areNew
		route := p.RouteConfigs[0].VirtualHosts[0].Routes[0]
		route.DropUnderscores = areNew
		route.CORS = &ir.CORS{Origins: []string{"https://red"}, Exclusive: areNew}
		return p
	}
	if !maps.Equal(ExposuresOf(withDefaults(true)), ExposuresOf(withDefaults(false))) {
		t.Error("the digests differ from those that 0.15.0 stored")
	}
}
