package page

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// guards lists the guards of a route that is served on the chains. It marks those that some chain lacks.
func guards(chains []*ir.FilterChain, r *ir.Route) (out []string) {
	seen := map[string]int{}
	for _, c := range chains {
		for _, name := range guardNames(ir.GuardsOf(c, r)) {
			if seen[name]++; seen[name] == 1 {
				out = append(out, name)
			}
		}
	}
	for i, name := range out {
		if seen[name] < len(chains) {
			out[i] += " (not on every listener)"
		}
	}
	return out
}

func guardNames(g ir.Guards) (out []string) {
	add := func(present bool, name string) {
		if present {
			out = append(out, name)
		}
	}
	add(g.TLS.VerifiesClients(), "client certificate")
	out = append(out, inventory.IPListNames(g.Addresses)...)
	add(g.Auth != nil && !g.Auth.FailureModeAllow, "AuthService")
	add(g.Auth != nil && g.Auth.FailureModeAllow, "AuthService (fails open)")
	add(g.RateLimit != nil, "global rate limit")
	for _, f := range g.Features {
		if f.Addresses != nil {
			out = listset.Union(out, inventory.IPListNames(f.Addresses)...)
			continue
		}
		name := f.String()
		if f.Traits().FailOpen {
			name += " (fails open)"
		}
		add(!slices.Contains(out, name), name)
	}
	add(g.Closed(), "rejects every request")
	return out
}
