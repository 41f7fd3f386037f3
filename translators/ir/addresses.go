package ir

import (
	"net/netip"
	"slices"
)

// CIDR returns the range as a prefix. That of an invalid range contains nothing.
func (r AddressRange) CIDR() netip.Prefix {
	address, _ := netip.ParseAddr(r.Prefix) // the back end reports the error
	return netip.PrefixFrom(address, int(r.Bits)).Masked()
}

// IsPlaceholder reports whether the range is 0.0.0.0/32. No client has that address, so it stands for an allow list without clients.
func (r AddressRange) IsPlaceholder() bool { return r.Prefix == "0.0.0.0" && r.Bits == 32 }

// AwaitsLists reports whether the feature is a RoutePolicy's allow list that still lacks its named lists.
// It admits further clients as soon as a Policy supplies them.
func (f *Feature) AwaitsLists() bool { return f.At == "metadata.annotations.chancery.dev/allow-lists" }

// InRanges reports whether one of the ranges contains a request's address. peer is the address of the connection, and client is the
// one that trusted proxies report.
func InRanges(ranges []AddressRange, peer, client netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(r AddressRange) bool {
		if r.Peer {
			return r.CIDR().Contains(peer)
		}
		return r.CIDR().Contains(client)
	})
}

// Admits reports whether a request with these addresses passes the rules.
func (c *AddressRules) Admits(peer, client netip.Addr) bool {
	passesAllowList := len(c.Allow) == 0 || InRanges(c.Allow, peer, client)
	return c.Closed == "" && passesAllowList && !InRanges(c.Deny, peer, client)
}

// AddressRules returns the rules of the filter chain and of the route. A request must pass all of them.
func (g Guards) AddressRules() []*AddressRules {
	list := []*AddressRules{g.Addresses}
	for _, f := range g.Features {
		list = append(list, f.Addresses)
	}
	return slices.DeleteFunc(list, func(r *AddressRules) bool { return r == nil })
}

// AddressAfter returns the first address above the prefix. It is invalid at the end of the address space.
func AddressAfter(p netip.Prefix) netip.Addr {
	bytes := p.Addr().AsSlice()
	for bit := max(p.Bits(), 0); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return last.Next()
}
