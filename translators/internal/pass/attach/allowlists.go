package attach

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeDisjointLists = snapshot.Notice.Code("CH-ATTACH-070", "Allow lists of a route have no address in common",
	"A client must be in every allow list of a route. No address is in all of them, so every request gets 403.",
	"To allow the clients of either list, put both into one RoutePolicy. docs/reference/route-guards.md#allow-the-office-or-a-partner shows how to do that without copying ranges.")

// checkAllowLists warns if no client can pass all allow lists of a route.
func (p *pass) checkAllowLists(a *attachedRoute) {
	var lists []*ir.Feature
	for _, f := range a.route.Features {
		if isClientAllowList(f) && !f.AwaitsLists() { // The missing lists have their own warning.
			lists = append(lists, f)
		}
	}
	if len(lists) < 2 {
		return
	}
	// Hundreds of routes can share lists with thousands of ranges.
	var key string
	for _, f := range lists {
		key += fmt.Sprintf("%p", f)
	}
	warnings, isCached := p.listWarnings[key]
	if !isCached {
		warnings = p.warnIfDisjoint(lists)
		p.listWarnings[key] = warnings
	}
	a.diagnostics = append(a.diagnostics, warnings...)
}

// isClientAllowList excludes a list for the connection's peer, which can be a proxy in another network than the client.
func isClientAllowList(f *ir.Feature) bool {
	if f.Addresses == nil || len(f.Addresses.Allow) == 0 {
		return false
	}
	return !slices.ContainsFunc(f.Addresses.Allow, func(r ir.AddressRange) bool { return r.Peer })
}

// warnIfDisjoint reports the first list that leaves no address.
func (p *pass) warnIfDisjoint(lists []*ir.Feature) []snapshot.Diagnostic {
	common := p.sortedPrefixes(lists[0])
	var owners []string
	for i, f := range lists[1:] {
		owners = append(owners, cmp.Or(lists[i].Origins...).String())
		common = intersectPrefixes(common, p.sortedPrefixes(f))
		if len(common) == 0 {
			message := fmt.Sprintf("no address of this list is also allowed by %s, so their common routes respond with 403", strings.Join(owners, " and "))
			return p.warn(f, codeDisjointLists, "", message, codeDisjointLists.Cure)
		}
	}
	return nil
}

// sortedPrefixes returns the allowed ranges in ascending order, without those that another one contains.
func (p *pass) sortedPrefixes(f *ir.Feature) []netip.Prefix {
	outermost, isCached := p.listPrefixes[f.Addresses]
	if isCached {
		return outermost
	}
	var all []netip.Prefix
	for _, r := range f.Addresses.Allow {
		all = append(all, r.CIDR())
	}
	slices.SortFunc(all, netip.Prefix.Compare)
	for _, prefix := range all {
		if len(outermost) == 0 || !outermost[len(outermost)-1].Overlaps(prefix) {
			outermost = append(outermost, prefix)
		}
	}
	p.listPrefixes[f.Addresses] = outermost
	return outermost
}

// intersectPrefixes takes and returns lists in the form of sortedPrefixes.
func intersectPrefixes(a, b []netip.Prefix) (common []netip.Prefix) {
	for len(a) > 0 && len(b) > 0 {
		if a[0].Bits() < b[0].Bits() { // Two prefixes that overlap have the narrower one in common.
			a, b = b, a
		}
		switch {
		case a[0].Overlaps(b[0]):
			common = append(common, a[0])
			a = a[1:]
		case a[0].Addr().Less(b[0].Addr()):
			a = a[1:]
		default:
			b = b[1:]
		}
	}
	return common
}
