package page

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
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
	add(g.TLS != nil, "TLS")
	add(g.TLS.VerifiesClients(), "client certificate")
	add(g.Addresses != nil, "IP rules")
	add(g.Auth != nil && !g.Auth.FailureModeAllow, "AuthService")
	add(g.Auth != nil && g.Auth.FailureModeAllow, "AuthService (fails open)")
	add(g.RateLimit != nil, "RateLimitService")
	for _, f := range g.Features {
		name := withoutHeaderValues(f).String()
		if f.Traits().FailOpen {
			name += " (fails open)"
		}
		add(!slices.Contains(out, name), name)
	}
	add(g.Closed(), "rejects every request")
	return out
}

// withoutHeaderValues returns a feature whose description lacks the values that an authorization compares with headers. They can
// be tokens, and the page has no login.
func withoutHeaderValues(f *ir.Feature) *ir.Feature {
	if f.Authorization == nil {
		return f
	}
	hide := func(rules []ir.AuthorizationRule) (hidden []ir.AuthorizationRule) {
		for _, rule := range rules {
			rule.Headers = slices.Clone(rule.Headers)
			for i, h := range rule.Headers {
				rule.Headers[i] = ir.IdentityCondition{Name: h.Name, Values: []string{plan.HiddenValue}}
			}
			hidden = append(hidden, rule)
		}
		return hidden
	}
	shown := *f
	shown.Authorization = &ir.Authorization{Allow: hide(f.Authorization.Allow), Deny: hide(f.Authorization.Deny)}
	return &shown
}
