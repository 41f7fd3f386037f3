package compare

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// The routes of a wildcard's virtual host select their host with conditions on :authority. If shop.test gets its own virtual host,
// its routes lose those conditions. They are still the same routes, and those for other hosts have never served it.

// movedNames returns the exact names that leave or join a wildcard's virtual host together with the domain, or nil.
func movedNames(a, b *ir.VirtualHost, domain string) []string {
	if a == nil || b == nil || slices.Contains(a.Domains, domain) == slices.Contains(b.Domains, domain) {
		return nil
	}
	own := a
	if slices.Contains(b.Domains, domain) {
		own = b
	}
	if slices.ContainsFunc(own.Domains, hostname.IsWildcard) {
		return nil
	}
	return own.Domains
}

// onNames returns the route without the conditions that hold for all of the names, or nil if one fails for all of them.
func onNames(r *ir.Route, names []string) *ir.Route {
	var open []ir.ValueMatch
	for _, c := range r.Match.Headers {
		if c.Name != ir.HostHeader || names == nil {
			open = append(open, c)
			continue
		}
		holds := func(name string) bool { return simulator.MatchesValue(&c, name) }
		fails := func(name string) bool { return !holds(name) }
		if !slices.ContainsFunc(names, holds) {
			return nil
		}
		if slices.ContainsFunc(names, fails) {
			open = append(open, c)
		}
	}
	if len(open) == len(r.Match.Headers) {
		return r
	}
	plain := *r
	plain.Match.Headers = open
	return &plain
}
