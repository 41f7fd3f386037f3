package bypass

import (
	"github.com/chancery-gateway/chancery/translators/ir"
)

// In clear text, a redirect keeps the place of a guarded HTTPS rule for /admin. An Ingress for / must still not forward /ADMIN or a
// forged identity header to that Service. The passes that compare routes therefore look at the withheld rule.

// ruleAt returns the rule that has the route's place, which is usually the route itself.
func ruleAt(r *ir.Route) *ir.Route {
	if r.Withheld == nil {
		return r
	}
	if sameMatch(r, r.Withheld) {
		return r.Withheld
	}
	// The linker or a Tenant's grant has limited the route to some hosts.
	limited := *r.Withheld
	limited.Match = r.Match
	return &limited
}

// protectedAt is like ruleAt, but keeps a closed route, whose spellings are rejected even without guards.
func protectedAt(r *ir.Route) *ir.Route {
	if r.Withheld == nil || isBlocked(r) {
		return r
	}
	return ruleAt(r)
}
