package main

import (
	"net/netip"
)

var everyAddress = []string{"0.0.0.0/0", "::/0"}

// ipLists translates rules that read only the client's address. Unlike authorization, IP lists also work without HTTP.
func ipLists(rules []rule, allowsByDefault bool) object {
	var allowed, denied []netip.Prefix
	var holes addressSet
	isDenied := map[netip.Prefix]bool{}
	indexed := 0 // Most policies deny nothing after they allow, and need no set.
	for _, r := range rules {
		if r.allows {
			allowed = append(allowed, r.addresses...)
			continue
		}
		for ; indexed < len(allowed); indexed++ {
			holes.add(allowed[indexed])
		}
		// ipDeny takes precedence, so it must not cover an address that an earlier rule allows.
		for _, p := range r.addresses {
			if !isDenied[p] { // A repeated range would be cut into the same parts again.
				isDenied[p], denied = true, append(denied, holes.subtractFrom(p)...)
			}
		}
	}
	switch {
	case allowsByDefault:
		return compact(object{"ipDeny": formatRanges(denied)})
	case len(allowed) == 0:
		return object{"ipDeny": everyAddress}
	}
	return compact(object{"ipAllow": formatRanges(allowed), "ipDeny": formatRanges(denied)})
}

// addressSet has a binary tree for each address family, so that the cost of an operation does not grow with the number of ranges.
type addressSet struct{ v4, v6 *rangeNode }

// rangeNode is a range with addresses in the set. It is nil for a range without any.
type rangeNode struct {
	isFull bool
	halves [2]*rangeNode
}

func (s *addressSet) root(p netip.Prefix) **rangeNode {
	if p.Addr().Is4() {
		return &s.v4
	}
	return &s.v6
}

func bitAt(address []byte, i int) byte { return address[i/8] >> (7 - i%8) & 1 }

func (s *addressSet) add(p netip.Prefix) {
	at, address := s.root(p), p.Addr().AsSlice()
	for i := range p.Bits() {
		if *at == nil {
			*at = &rangeNode{}
		}
		at = &(*at).halves[bitAt(address, i)]
	}
	*at = &rangeNode{isFull: true}
}

// subtractFrom returns the parts of a range that are not in the set.
func (s *addressSet) subtractFrom(p netip.Prefix) []netip.Prefix {
	n, address := *s.root(p), p.Addr().AsSlice()
	for i := 0; i < p.Bits() && n != nil && !n.isFull; i++ {
		n = n.halves[bitAt(address, i)]
	}
	return n.appendGaps(nil, p)
}

func (n *rangeNode) appendGaps(gaps []netip.Prefix, p netip.Prefix) []netip.Prefix {
	switch {
	case n == nil:
		return append(gaps, p)
	case n.isFull:
		return gaps
	}
	low, high := halves(p)
	return n.halves[1].appendGaps(n.halves[0].appendGaps(gaps, low), high)
}

func halves(p netip.Prefix) (low, high netip.Prefix) {
	bytes := p.Addr().AsSlice()
	bytes[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	middle, _ := netip.AddrFromSlice(bytes)
	return netip.PrefixFrom(p.Addr(), p.Bits()+1), netip.PrefixFrom(middle, p.Bits()+1)
}

func formatRanges(ranges []netip.Prefix) (formatted []string) {
	for _, p := range ranges {
		formatted = append(formatted, p.String())
	}
	return formatted
}
