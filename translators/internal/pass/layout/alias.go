package layout

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// aliases removes duplicate route configurations. An HTTPS Listener also serves clear text, usually with the same routes as the HTTP
// Listener, and Envoy would load both tables for each edit.
//
// A filter chain drains when it refers to another route configuration, which happens if the two start to differ. Only the rarely
// used clear-text chains of TLS ports are therefore changed, and only because of a listener of the same namespace.
type aliases struct {
	// source and result are the listeners of the last call. In those, targets replaced the route configurations that are its keys.
	source, result []*ir.Listener
	targets        map[string]target
	// plain are the route configurations of listeners without TLS, and candidates the clear-text ones of the other listeners.
	plain, candidates []clearTable
	// chains maps the changed filter chains to their sources.
	chains map[*ir.FilterChain]*ir.FilterChain
}

// target is the route configuration that replaces another, and the label of that other one if it is in a shard.
type target struct{ config, label string }

// clearTable is the name of a route configuration and the namespace of its listener.
type clearTable struct{ name, namespace string }

// apply also puts the shards in place of their sources.
func (a *aliases) apply(p *ir.Program, shards map[string]*shard) *ir.Program {
	changed := !slices.Equal(p.Listeners, a.source)
	if changed {
		a.findCandidates(p.Listeners)
	}
	targets := map[string]target{}
	for _, c := range a.candidates {
		i := slices.IndexFunc(a.plain, func(other clearTable) bool {
			return c.namespace == other.namespace && sameTable(ir.Find(p.RouteConfigs, c.name), ir.Find(p.RouteConfigs, other.name))
		})
		if i >= 0 {
			targets[c.name] = target{config: a.plain[i].name}
		}
	}
	for name, s := range shards {
		for label, source := range s.config.Sources {
			targets[source.Name] = target{name, label}
		}
	}
	if changed || !maps.Equal(targets, a.targets) {
		a.redirect(p.Listeners, targets)
	}
	if len(targets) == 0 {
		return p
	}
	out := *p
	out.Listeners = a.result
	out.RouteConfigs = slices.DeleteFunc(slices.Clone(p.RouteConfigs), func(c *ir.RouteConfig) bool { return targets[c.Name].config != "" })
	for _, s := range shards {
		out.RouteConfigs = ir.Insert(out.RouteConfigs, s.config)
	}
	return &out
}

func (a *aliases) findCandidates(listeners []*ir.Listener) {
	a.plain, a.candidates = nil, nil
	for _, l := range listeners {
		namespace := cmp.Or(l.Origins...).Namespace
		for _, c := range l.Chains {
			switch {
			case c.HTTP == nil || c.TLS != nil:
			case l.TLSInspector:
				a.candidates = append(a.candidates, clearTable{c.HTTP.RouteConfig, namespace})
			default:
				a.plain = append(a.plain, clearTable{c.HTTP.RouteConfig, namespace})
			}
		}
	}
	a.candidates = slices.DeleteFunc(a.candidates, func(c clearTable) bool {
		return slices.ContainsFunc(a.plain, func(other clearTable) bool { return other.name == c.name })
	})
}

func sameTable(a, b *ir.RouteConfig) bool {
	return a != nil && b != nil && a.IgnorePort == b.IgnorePort && slices.EqualFunc(a.VirtualHosts, b.VirtualHosts, func(v, w *ir.VirtualHost) bool {
		return v.HTTP3Port == w.HTTP3Port && slices.Equal(v.Domains, w.Domains) && slices.Equal(v.Origins, w.Origins) &&
			sameRoutes(v.Routes, w.Routes)
	})
}

// redirect makes the filter chains refer to the targets.
func (a *aliases) redirect(listeners []*ir.Listener, targets map[string]target) {
	last, chains := map[*ir.FilterChain]*ir.FilterChain{}, map[*ir.FilterChain]*ir.FilterChain{}
	for changed, source := range a.chains {
		last[source] = changed
	}
	chain := func(c *ir.FilterChain) *ir.FilterChain {
		if c.HTTP == nil || targets[c.HTTP.RouteConfig].config == "" {
			return c
		}
		out := last[c]
		if to := targets[c.HTTP.RouteConfig]; out == nil || to != (target{out.HTTP.RouteConfig, out.HTTP.Label}) {
			out = new(*c)
			out.HTTP = new(*c.HTTP)
			out.HTTP.RouteConfig, out.HTTP.Label = to.config, to.label
		}
		chains[out] = c
		return out
	}
	result := ir.Replace(listeners, func(l *ir.Listener) *ir.Listener {
		replaced := ir.Replace(l.Chains, chain)
		if slices.Equal(replaced, l.Chains) {
			return l
		}
		out := new(*l)
		out.Chains = replaced
		if before := ir.Find(a.result, l.Name); reflect.DeepEqual(before, out) && slices.Equal(before.Chains, replaced) {
			return before
		}
		return out
	})
	a.source, a.result, a.targets, a.chains = listeners, result, targets, chains
}

// SourceChains returns the filter chains that the given chains of the last result were made from.
func (l *Layout) SourceChains(arranged []*ir.FilterChain) []*ir.FilterChain {
	return ir.Replace(arranged, func(c *ir.FilterChain) *ir.FilterChain { return cmp.Or(l.aliases.chains[c], c) })
}
