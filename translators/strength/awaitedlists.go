package strength

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file handles the allow lists that still lack their named lists, as in a team's repository without the platform's Policy.
// Such a list may admit any client in the cluster, so it must not hide the loss of another guard.

// routeAddressWeakening compares all IP rules of two routes. The result is nil if now is no weaker.
func (c *Comparison) routeAddressWeakening(was, now ir.Guards) *Weakening {
	before, after := withoutSharedAwaitedLists(was, now)
	if w := c.addressWeakening(before.AddressRules(), after.AddressRules(), nil); w != nil {
		return w
	}
	_, known := knownAddressGuards(was, now)
	if len(known.Features) < len(after.Features) && newlyAllowed(before.AddressRules(), known.AddressRules()).Exists() {
		return &Weakening{Guard: IPRules, Detail: "an allow list is replaced by named lists that no Policy supplies", Replaced: true}
	}
	return nil
}

// knownAddressGuards returns the guards whose address rules a comparison can rely on. The awaiting list of a policy that had no
// allow list before may admit any client, so it is left out. The commands report the edit of an existing list as not compared.
func knownAddressGuards(was, now ir.Guards) (before, after ir.Guards) {
	isFromNewPolicy := func(f *ir.Feature) bool {
		return !slices.ContainsFunc(was.Features, func(old *ir.Feature) bool {
			isAllowList := old.Addresses != nil && len(old.Addresses.Allow) > 0
			return isAllowList && slices.Equal(old.Origins, f.Origins)
		})
	}
	before, after = withoutSharedAwaitedLists(was, now)
	return before, withoutAwaitedListsIf(after, isFromNewPolicy)
}

// withoutSharedAwaitedLists removes the awaiting lists that both sides have. Whichever clients they get, they get the same.
func withoutSharedAwaitedLists(was, now ir.Guards) (before, after ir.Guards) {
	isIn := func(g ir.Guards) func(*ir.Feature) bool {
		return func(f *ir.Feature) bool {
			return slices.ContainsFunc(g.Features, func(other *ir.Feature) bool { return awaitsSameClients(f, other) })
		}
	}
	return withoutAwaitedListsIf(was, isIn(now)), withoutAwaitedListsIf(now, isIn(was))
}

// awaitsSameClients reports whether other is the awaiting list f, or a copy of it in another RoutePolicy.
func awaitsSameClients(f, other *ir.Feature) bool {
	if !other.AwaitsLists() || !reflect.DeepEqual(f.Addresses, other.Addresses) {
		return false
	}
	if slices.Equal(f.Origins, other.Origins) {
		return true
	}
	hasSameNames := f.AwaitedLists != "" && f.AwaitedLists == other.AwaitedLists
	// A Policy can supply its lists to only some namespaces.
	return hasSameNames && cmp.Or(f.Origins...).Namespace == cmp.Or(other.Origins...).Namespace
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
