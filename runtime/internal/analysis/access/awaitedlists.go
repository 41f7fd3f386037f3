package access

import (
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file handles the allow lists that still lack their named lists, as in a team's repository without the platform's Policy.
// Such a list may admit any client in the cluster, so it must not hide the loss of another guard.

// routeAddressWeakening compares all IP rules of two routes. The result is nil if now is no weaker.
func (c *connection) routeAddressWeakening(was, now ir.Guards) *Weakening {
	before, after := withoutSharedAwaitedLists(was, now)
	if w := c.addressWeakening(before.AddressRules(), after.AddressRules(), nil); w != nil {
		return w
	}
	isFromNewPolicy := func(f *ir.Feature) bool {
		hasSameOrigin := func(old *ir.Feature) bool { return old.Addresses != nil && slices.Equal(old.Origins, f.Origins) }
		return !slices.ContainsFunc(was.Features, hasSameOrigin)
	}
	known := withoutAwaitedListsIf(after, isFromNewPolicy)
	if len(known.Features) < len(after.Features) && newlyAllowed(before.AddressRules(), known.AddressRules()).exists() {
		return &Weakening{Guard: IPRules, Detail: "an allow list is replaced by named lists that no Policy supplies", Replaced: true}
	}
	return nil
}

// withoutSharedAwaitedLists removes the awaiting lists that both sides have. Whichever clients they get, they get the same.
func withoutSharedAwaitedLists(was, now ir.Guards) (before, after ir.Guards) {
	isIn := func(g ir.Guards) func(*ir.Feature) bool {
		return func(f *ir.Feature) bool {
			return slices.ContainsFunc(g.Features, func(other *ir.Feature) bool { return reflect.DeepEqual(f, other) })
		}
	}
	return withoutAwaitedListsIf(was, isIn(now)), withoutAwaitedListsIf(now, isIn(was))
}

func withoutAwaitedLists(g ir.Guards) ir.Guards {
	return withoutAwaitedListsIf(g, func(*ir.Feature) bool { return true })
}

func withoutAwaitedListsIf(g ir.Guards, selects func(*ir.Feature) bool) ir.Guards {
	isRemoved := func(f *ir.Feature) bool { return f.AwaitsLists() && selects(f) }
	if slices.ContainsFunc(g.Features, isRemoved) {
		g.Features = slices.DeleteFunc(slices.Clone(g.Features), isRemoved)
	}
	return g
}
