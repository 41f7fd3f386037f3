package main

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

func TestDeniedRangesFollowTheFirstMatchingRule(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 1))
	address := func(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(n)}) }
	for range 100 {
		rules := []rule{{allows: true, addresses: []netip.Prefix{netip.MustParsePrefix("::/0")}}}
		for range 12 {
			p := netip.PrefixFrom(address(r.IntN(64)), 26+r.IntN(7)).Masked()
			rules = append(rules, rule{allows: r.IntN(2) == 0, addresses: []netip.Prefix{p}})
		}
		denied, _ := ipLists(rules, true)["ipDeny"].([]string)
		for n := range 64 {
			first := slices.IndexFunc(rules, func(x rule) bool { return x.addresses[0].Contains(address(n)) })
			got := slices.ContainsFunc(denied, func(p string) bool { return netip.MustParsePrefix(p).Contains(address(n)) })
			if want := first >= 0 && !rules[first].allows; got != want {
				t.Fatalf("%s: denied is %t with %v for %v", address(n), got, denied, rules)
			}
		}
	}
}
