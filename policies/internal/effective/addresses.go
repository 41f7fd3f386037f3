package effective

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func allowsByPeer(rules *ir.AddressRules) bool {
	return slices.ContainsFunc(rules.Allow, func(r ir.AddressRange) bool { return r.Peer })
}

// ipRules combines rules of which a request must pass all. Unless proxied is set, the peer is the client.
func ipRules(all []*ir.AddressRules, proxied bool) (out IPRules) {
	var allowed []ir.AddressRange
	for _, rules := range all {
		out.Deny = append(out.Deny, cidrs(rules.Deny)...)
		own := withoutPlaceholder(rules.Allow)
		switch both := intersect(allowed, own, proxied); {
		case len(allowed) == 0:
			allowed, out.Allow = own, cidrs(own)
		case len(both) > 0:
			allowed, out.Allow = both, sortedSet(cidrs(both))
		case len(rules.Allow) > 0:
			if isOnlyPlaceholder(out.Allow) { // Rules must see the written ranges, whichever list comes first.
				allowed = own
				out.Allow = cidrs(own)
			}
			out.Deny = append(out.Deny, out.Allow...) // an empty Allow would mean every client
		}
	}
	return out
}

// withoutPlaceholder leaves 0.0.0.0/32 only in a list without other ranges, because an empty list would mean every client.
func withoutPlaceholder(allow []ir.AddressRange) []ir.AddressRange {
	others := slices.DeleteFunc(slices.Clone(allow), ir.AddressRange.IsPlaceholder)
	if len(others) == 0 {
		return allow
	}
	return others
}

func isOnlyPlaceholder(allow []string) bool { return len(allow) == 1 && allow[0] == "0.0.0.0/32" }

// intersect returns the ranges of the clients that can pass both allow lists.
func intersect(first, second []ir.AddressRange, proxied bool) []ir.AddressRange {
	both := map[ir.AddressRange]bool{}
	inFirst, inSecond := indexRanges(first, proxied), indexRanges(second, proxied)
	for _, r := range second {
		if inFirst.admits(r, int(r.Bits)) {
			both[r] = true
		}
	}
	for _, r := range first { // Of two equal ranges, the result has the second.
		if inSecond.admits(r, int(r.Bits)-1) {
			both[r] = true
		}
	}
	return slices.Collect(maps.Keys(both))
}

// rangeIndex is an allow list. Without a proxy, the peer is the client, so peers stays empty.
type rangeIndex struct {
	clients, peers map[netip.Prefix]bool
	proxied        bool
}

func indexRanges(ranges []ir.AddressRange, proxied bool) rangeIndex {
	x := rangeIndex{clients: map[netip.Prefix]bool{}, peers: map[netip.Prefix]bool{}, proxied: proxied}
	for _, r := range ranges {
		x.sideOf(r)[r.CIDR()] = true
	}
	return x
}

func (x rangeIndex) sideOf(r ir.AddressRange) map[netip.Prefix]bool {
	if x.proxied && r.Peer {
		return x.peers
	}
	return x.clients
}

// admits reports whether all of r can pass through an entry with at most maxBits.
func (x rangeIndex) admits(r ir.AddressRange, maxBits int) bool {
	if !r.Peer && len(x.peers) > 0 {
		return true // a proxy in 10.0.0.0/8 can forward for any client in 192.0.2.0/24
	}
	own := r.CIDR()
	for bits := 0; own.IsValid() && bits <= maxBits; bits++ {
		if x.sideOf(r)[netip.PrefixFrom(own.Addr(), bits).Masked()] {
			return true
		}
	}
	return false
}
