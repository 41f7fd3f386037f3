package envoy

import (
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fillSharedScopes fills the scopes of a route configuration with Sources. Envoy builds an ECDS filter once for each filter chain, so the
// scope of a label gets only the guards that requests with that label can reach.
func (e *Emitter) fillSharedScopes(config *ir.RouteConfig, state *configState) {
	byDomain := make(map[string]*scope, len(config.Labels))
	for domain, label := range config.Labels {
		byDomain[domain] = e.slots.scopes[label]
	}
	content := make(map[*scope]*guards.SlotContent, len(state.scopes))
	for _, s := range state.scopes {
		content[s] = &guards.SlotContent{}
	}
	add := func(set *guards.Set, domains ...string) {
		for _, domain := range domains {
			if c := content[hostname.Lookup(byDomain, domain)]; c != nil {
				c.Add(set)
			}
		}
	}
	for _, h := range state.hosts {
		everywhere := map[string]bool{}
		for i, p := range h.list.encoded {
			for _, set := range p.guards {
				switch domain := h.list.src[i].Match.Domain; {
				case set == nil || everywhere[set.Key]:
				case domain != "":
					add(set, domain)
				default:
					add(set, h.src.Domains...)
					everywhere[set.Key] = true
				}
			}
		}
	}
	for s, c := range content {
		e.fillScopes(c.Encode(s.slots), s)
	}
}
