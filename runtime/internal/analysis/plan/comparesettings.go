package plan

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file compares two descriptions.

// difference is a setting with two values. One of old and now can be nil.
type difference struct {
	old, now  *Setting
	mayReject bool
	// weakensGuard is set if a guard other than a rate limit is removed, or if ipAllow only grows.
	weakensGuard bool
	// isBetweenObjects is set if the two values belong to the routes of different objects.
	isBetweenObjects bool
	// isOfNewRoute is set if no route served the requests before.
	isOfNewRoute bool
}

func (d difference) setting() *Setting { return cmp.Or(d.now, d.old) }
func (d difference) field() string     { return d.setting().Field }
func (d difference) effect() Effect    { return d.setting().Effect }

// differences returns the settings that differ, in the order of the new description, followed by the removed ones.
func differences(old, now []Setting) (all []difference) {
	partners := make([]*Setting, len(now))
	isTaken := make([]bool, len(old))
	pairBy := func(belongTogether func(a, b *Setting) bool) {
		for j := range now {
			for i := 0; i < len(old) && partners[j] == nil; i++ {
				if !isTaken[i] && old[i].correspondsTo(&now[j]) && belongTogether(&old[i], &now[j]) {
					partners[j] = &old[i]
					isTaken[i] = true
				}
			}
		}
	}
	// A guard can move to another RoutePolicy, with or without an edit.
	pairBy(func(a, b *Setting) bool { return a.Instance == b.Instance })
	pairBy(func(a, b *Setting) bool { return a.SameValue(*b) })
	pairBy(func(*Setting, *Setting) bool { return true })

	// A further backend with the timeout of the others does not change that timeout.
	for j, partner := range partners {
		isNew := partner == nil && !hasValue(old, now[j])
		isChanged := partner != nil && !partner.SameValue(now[j])
		if isNew || isChanged {
			all = append(all, difference{old: partner, now: &now[j]})
		}
	}
	for i := range old {
		if !isTaken[i] && !hasValue(now, old[i]) {
			all = append(all, difference{old: &old[i]})
		}
	}
	all = slices.DeleteFunc(all, func(d difference) bool { return d.isServerDetail() && d.comesWithGuard(old, now) })
	all = slices.DeleteFunc(all, func(d difference) bool { return d.onlyFillsOrEmpties(old, now) })
	for i, d := range all {
		if d.now == nil {
			d.old = asDroppedTLS(d.old, now)
			all[i] = d
		}
		goesWithGuard := d.now == nil && d.comesWithGuard(old, now) // such as failOpen
		all[i].mayReject = d.isStricter() && !goesWithGuard
		all[i].weakensGuard = d.isOfAccessGuard() && (goesWithGuard || d.onlyAllowsMore())
	}
	return all
}

// isOfAccessGuard reports whether the setting decides which clients pass. A rate limit does not.
func (d difference) isOfAccessGuard() bool {
	// The address lists of Emissary's Module resource are filters, which have no traits.
	isAddressList := d.field() == "ipAllow" || d.field() == "ipDeny"
	return d.setting().protects || isAddressList
}

// onlyAllowsMore reports whether a whole guard is removed, or ipAllow gains addresses and loses none.
func (d difference) onlyAllowsMore() bool {
	if d.now == nil {
		// A route can have several custom filters, so one field stands for each that is a guard.
		return !strings.Contains(d.field(), ".") || d.field() == "customFilter.guard"
	}
	return d.field() == "ipAllow" && d.old != nil && !d.isStricter() && !coversAll(d.old.Items, d.added())
}

// onlyFillsOrEmpties reports whether a structure such as "tcpKeepalive: {}" gains its first field, or loses its last one.
func (d difference) onlyFillsOrEmpties(old, now []Setting) bool {
	s := d.setting()
	return s.Value == emptyStructure && (s.hasFieldsIn(old) || s.hasFieldsIn(now))
}

// hasFieldsIn reports whether a description has a field below that of s, for the same backend.
func (s *Setting) hasFieldsIn(description []Setting) bool {
	structure := s.FieldWithoutBackend()
	backend := strings.TrimPrefix(s.Field, structure)
	return slices.ContainsFunc(description, func(other Setting) bool {
		return strings.HasPrefix(other.Field, structure+".") && strings.HasSuffix(other.Field, backend)
	})
}

// asDroppedTLS replaces a removed insecureSkipVerify with its parent if TLS is gone as a whole. The backend would otherwise seem to
// be verified now. It returns any other setting as it is.
func asDroppedTLS(removed *Setting, now []Setting) *Setting {
	tls := *removed
	tls.Field = strings.Replace(removed.Field, "tls."+skipVerifyField, "tls", 1)
	if tls.Field == removed.Field || tls.hasFieldsIn(now) {
		return removed
	}
	tls.Value = "on"
	tls.Effect = NoEffect
	return &tls
}

// comesWithGuard reports whether the setting is a part of a guard, such as jwt, that only one description has.
func (d difference) comesWithGuard(old, now []Setting) bool {
	guard, _, isPart := strings.Cut(d.field(), ".")
	belongs := func(s Setting) bool { return ir.IsBelow(s.Field, guard) }
	return isPart && cmp.Or(d.now, d.old).origin.at != "" && slices.ContainsFunc(old, belongs) != slices.ContainsFunc(now, belongs)
}

// isServerDetail reports whether the setting is one of the connection to a guard's server, most of which follow from its URL.
func (d difference) isServerDetail() bool {
	s := cmp.Or(d.now, d.old)
	return strings.HasPrefix(s.Field, s.origin.field+".")
}

func (s *Setting) correspondsTo(other *Setting) bool {
	return s.Field == other.Field && s.identity == other.identity
}

// hasValue is false for a part that adds up, because a second one has an effect.
func hasValue(description []Setting, s Setting) bool {
	return s.identity == "" && slices.ContainsFunc(description, func(other Setting) bool { return other.Field == s.Field && other.SameValue(s) })
}

// source returns the cause of the new value, or that of the old value if no object sets the new one.
func (d difference) source() (source Source, isOld bool) {
	if d.now != nil {
		source = d.now.Source()
	}
	isOld = source == Source{} && d.old != nil
	if isOld {
		source = d.old.Source()
	}
	if source.IsUnknown || source == (Source{}) {
		return Source{}, false
	}
	return source, isOld
}

// isOfDefaults reports whether a new route has a traffic setting that its author has not chosen, or two objects differ in one.
func (d difference) isOfDefaults() bool {
	if !d.isBetweenObjects && !d.isOfNewRoute {
		return false
	}
	isChosen := func(s *Setting) bool {
		if s == nil {
			return false
		}
		source := s.Source()
		isSetByObject := source.Object.Name != "" && !source.isImplied
		return isSetByObject || source.IsUnknown || source.Field != "" || s.origin.translator != ""
	}
	isWithin := func(parent string) bool { return ir.IsBelow(d.setting().FieldWithoutBackend(), parent) }
	decidesDestination := slices.ContainsFunc([]string{"matches", "backendRefs", "backend.tls", "requestRedirect", "response"}, isWithin)
	isTrafficSetting := (d.effect() == NoEffect || d.effect() == Limit) && !decidesDestination
	return isTrafficSetting && !d.mayReject && !isChosen(d.old) && !isChosen(d.now)
}

func (d difference) added() []string   { return itemsOnlyIn(d.now, d.old) }
func (d difference) removed() []string { return itemsOnlyIn(d.old, d.now) }

// itemsOnlyIn accepts nil for both settings.
func itemsOnlyIn(s, other *Setting) []string {
	if s == nil {
		return nil
	}
	known := textSet{}
	if other != nil {
		known.add(other.Items...)
	}
	return slices.DeleteFunc(slices.Clone(s.Items), func(item string) bool { return known[item] })
}

// isStricter reports whether the new value can reject a request that the old one lets through. The caller decides about matches.
func (d difference) isStricter() bool {
	effect := d.effect()
	switch {
	case effect == NoEffect, effect == Match:
		return false
	case d.field() == "tls.minVersion":
		return valueOr(d.now, "1.2") > valueOr(d.old, "1.2")
	case d.field() == "tls.maxVersion":
		return valueOr(d.now, "1.3") < valueOr(d.old, "1.3")
	case effect == Limit:
		return d.lowersLimit()
	case d.now == nil:
		return effect == Exemption
	case d.old == nil:
		return effect != Exemption
	case effect == Guard, d.old.Items == nil, d.now.Items == nil:
		return true
	case effect == DenyList:
		return !coversAll(d.old.Items, d.added())
	}
	return !coversAll(d.now.Items, d.removed())
}

func valueOr(s *Setting, envoyDefault string) string {
	if s == nil {
		return envoyDefault
	}
	return s.Value
}

func (d difference) lowersLimit() bool {
	amountOf := func(s *Setting) float64 {
		if s != nil {
			return s.Amount
		}
		return cmp.Or(d.setting().unsetAmount, math.Inf(1))
	}
	return amountOf(d.now) < amountOf(d.old)
}

// coversAll reports whether each item is an address range within those of the list, as 10.1.0.0/16 is within 10.0.0.0/8.
func coversAll(list, items []string) bool {
	if slices.Contains(list, "*") { // as in CORS
		return true
	}
	narrow := addressRanges(items)
	return len(narrow) == len(items) && strength.Contains(addressRanges(list), narrow)
}

// addressRanges returns the CIDR ranges and single addresses among the texts.
func addressRanges(texts []string) (ranges []ir.AddressRange) {
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			ranges = append(ranges, ir.AddressRange{Prefix: text, Bits: uint32(address.BitLen())})
		} else if prefix, err := netip.ParsePrefix(text); err == nil {
			ranges = append(ranges, ir.AddressRange{Prefix: prefix.Addr().String(), Bits: uint32(prefix.Bits())})
		}
	}
	return ranges
}
