package plan

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Drain is a set of connections that Envoy drains. Chain is "" if that is the whole listener.
type Drain struct{ Listener, Chain, Reason string }

// Place names the listener and the chain.
func (d Drain) Place() string {
	if d.Chain == "" {
		return "listener " + d.Listener
	}
	return "listener " + d.Listener + ", chain " + d.Chain
}

// Drains predicts which connections Envoy drains, as measured with Envoy 1.40:
//   - Changes to routes, endpoints, clusters, secrets and a Gateway's ipDeny, and new filter chains, drain nothing.
//   - A changed, renamed or removed filter chain drains its own connections. Equal HTTPS chains are one Envoy chain, which
//     stays while any of them does.
//   - If a server name moves from such a chain to another, its connections close after a 421. An older Envoy drains the chain.
//   - Any other change to a listener drains the whole listener.
func Drains(a, b *ir.Program) (out []Drain) {
	for _, before := range a.Listeners {
		after := ir.Find(b.Listeners, before.Name)
		if after == nil {
			out = append(out, Drain{Listener: before.Name, Reason: "the listener is removed"})
			continue
		}
		if before == after {
			continue
		}
		withoutChains := func(l *ir.Listener) string {
			h := *l
			h.Chains = nil
			return ComparableJSON(&h)
		}
		if withoutChains(before) != withoutChains(after) {
			out = append(out, Drain{Listener: before.Name, Reason: "settings of the listener itself change"})
			continue
		}
		chains, byRoutes := map[string]*ir.FilterChain{}, map[string][]*ir.FilterChain{}
		for _, c := range after.Chains {
			chains[c.Name] = c
			if c.TLS != nil && c.HTTP != nil {
				byRoutes[c.HTTP.RouteConfig] = append(byRoutes[c.HTTP.RouteConfig], c)
			}
		}
		stays := func(c *ir.FilterChain) bool {
			return c.HTTP != nil && slices.ContainsFunc(byRoutes[c.HTTP.RouteConfig], func(other *ir.FilterChain) bool { return sameContent(c, other) })
		}
		for _, c := range before.Chains {
			switch n := chains[c.Name]; {
			case n == c:
			case stays(c):
				if n != nil && !sameContent(c, n) {
					out = append(out, Drain{before.Name, c.Name, "the server name moves to another filter chain; before Envoy 1.40, all names of its old chain drain"})
				}
			case n == nil:
				out = append(out, Drain{before.Name, c.Name, "the filter chain is removed"})
			case chainContent(c) != chainContent(n):
				out = append(out, Drain{before.Name, c.Name, "the filter chain changes"})
			}
		}
	}
	return out
}

// chainContent describes a filter chain. Of a list that keeps connections, Envoy's chain has only the name of the policy.
func chainContent(c *ir.FilterChain) string {
	if c.TCP == nil {
		return ComparableJSON(c)
	}
	var lists []any
	for _, f := range c.TCP.Features {
		if f.KeepsConnections {
			lists = append(lists, f.Origins[0].String())
		} else {
			lists = append(lists, f)
		}
	}
	rest := *c
	rest.TCP = new(*c.TCP)
	rest.TCP.Features = nil
	return ComparableJSON([]any{&rest, lists})
}

// DrainsWithPatches adds the listeners and filter chains whose patches differ.
func DrainsWithPatches(old, now *translators.Result) []Drain {
	out := Drains(old.Program, now.Program)
	was, is := xdswrites.NewIndex(old), xdswrites.NewIndex(now)
	if was == nil && is == nil {
		return out
	}
	isListed := map[[2]string]bool{}
	for _, d := range out {
		isListed[[2]string{d.Listener, d.Chain}] = true
	}
	add := func(listener, chain string, patch *xdswrites.Patch) {
		if patch != nil && !isListed[[2]string{listener, ""}] && !isListed[[2]string{listener, chain}] {
			isListed[[2]string{listener, chain}] = true
			out = append(out, Drain{listener, chain, "a patch of translator " + patch.Module + " changes"})
		}
	}
	for _, l := range old.Program.Listeners {
		add(l.Name, "", xdswrites.Edit(was.OnPort(l.Name), is.OnPort(l.Name)))
		add(l.Name, "", xdswrites.Edit(was.OnListener(l.Name), is.OnListener(l.Name)))
		for _, chain := range l.Chains {
			add(l.Name, chain.Name, xdswrites.Edit(was.OnChain(l.Name, chain), is.OnChain(l.Name, chain)))
		}
	}
	return out
}

// sameContent reports whether two HTTPS chains are one Envoy chain. The back end decides that by their encoding, so origins do not count.
func sameContent(a, b *ir.FilterChain) bool {
	return ComparableJSON([]any{a.TLS, a.HTTP}) == ComparableJSON([]any{b.TLS, b.HTTP})
}
