package strength

import (
	"net/netip"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps the comparison of IP rules linear in their length, however many routes share them.

// IsLong reports whether the rules are too long to format or compare for each route.
func IsLong(rules *ir.AddressRules) bool { return len(rules.Allow)+len(rules.Deny) > 100 }

// longComparisons is small, because its keys keep their lists alive. Only a size below 1 is an error.
var longComparisons, _ = lru.New[[2]any, Client](16)

// newlyAllowed returns a client address that now allows and was rejects, if one exists.
func newlyAllowed(was, now []*ir.AddressRules) Client {
	if !slices.ContainsFunc(was, IsLong) && !slices.ContainsFunc(now, IsLong) {
		return searchNewlyAllowed(was, now)
	}
	key := [2]any{identityOf(was), identityOf(now)}
	client, isKnown := longComparisons.Get(key)
	if !isKnown {
		client = searchNewlyAllowed(was, now)
		longComparisons.Add(key, client)
	}
	return client
}

// identityOf returns a comparable value for the lists of the rules. Callers wrap one list in new rules for each route.
func identityOf(all []*ir.AddressRules) (identity any) {
	type list struct {
		first  *ir.AddressRange
		length int
	}
	listOf := func(ranges []ir.AddressRange) list {
		if len(ranges) == 0 {
			return list{}
		}
		return list{&ranges[0], len(ranges)}
	}
	for _, rules := range all {
		identity = [4]any{identity, rules.Closed, listOf(rules.Allow), listOf(rules.Deny)}
	}
	return identity
}

// indexedRules are rules of which a request must pass all.
type indexedRules []indexedRule

type indexedRule struct {
	*ir.AddressRules
	allow, deny rangeSet
}

func indexRules(all []*ir.AddressRules) (indexed indexedRules) {
	for _, rules := range all {
		indexed = append(indexed, indexedRule{rules, newRangeSet(rules.Allow), newRangeSet(rules.Deny)})
	}
	return indexed
}

// admit is ir.AddressRules.Admits for all rules.
func (x indexedRules) admit(peer, remote netip.Addr) bool {
	return listutil.Every(x, func(r indexedRule) bool {
		passesAllowList := len(r.Allow) == 0 || r.allow.contains(peer, remote)
		return r.Closed == "" && passesAllowList && !r.deny.contains(peer, remote)
	})
}

// rangeSet holds prefixes that are sorted and do not overlap.
type rangeSet struct{ peers, remotes []netip.Prefix }

func newRangeSet(ranges []ir.AddressRange) (s rangeSet) {
	for _, r := range ranges {
		switch {
		case r.IsPlaceholder(): // It contains no client.
		case r.Peer:
			s.peers = append(s.peers, r.CIDR())
		default:
			s.remotes = append(s.remotes, r.CIDR())
		}
	}
	return rangeSet{outermost(s.peers), outermost(s.remotes)}
}

func outermost(prefixes []netip.Prefix) (kept []netip.Prefix) {
	slices.SortFunc(prefixes, netip.Prefix.Compare) // A prefix precedes those inside it.
	for _, p := range prefixes {
		if len(kept) == 0 || !kept[len(kept)-1].Overlaps(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

func (s rangeSet) contains(peer, remote netip.Addr) bool {
	return anyContains(s.peers, peer) || anyContains(s.remotes, remote)
}

func anyContains(sorted []netip.Prefix, address netip.Addr) bool {
	_, isFound := slices.BinarySearchFunc(sorted, address, func(p netip.Prefix, address netip.Addr) int {
		if p.Contains(address) {
			return 0
		}
		return p.Addr().Compare(address)
	})
	return isFound
}
