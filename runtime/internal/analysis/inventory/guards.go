package inventory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// setGuards sets Access, Guards and Addresses. A guard appears only by its kind, because its description can have claim values.
func (r *Route) setGuards(g ir.Guards) {
	r.Access = public
	if g.TLS.VerifiesClients() {
		r.addLogin("clientCertificate", strength.Exemptions{}, nil)
	}
	if g.Addresses != nil {
		r.addFeature(&ir.Feature{Addresses: g.Addresses})
	}
	if g.Auth != nil {
		r.addLogin("authService", strength.Exemptions{DuringOutage: g.Auth.FailureModeAllow}, nil)
	}
	for _, f := range g.Features {
		r.addFeature(f)
	}
	if g.RateLimit != nil {
		r.addGuard("globalRateLimit")
	}
}

func (r *Route) addFeature(f *ir.Feature) {
	kind, _ := f.Config()
	traits := f.Traits()
	paths := strings.Join(traits.Paths, ", ")
	for _, list := range traits.Addresses {
		r.addRanges(strings.TrimSpace(paths+" "+list.Effect), list.Ranges)
	}
	switch traits.Guard {
	case ir.GuardAuthentication:
		r.addLogin(kind, strength.ExemptionsOf(f), f.SkipFrom)
		r.addRanges("no "+kind+" for", f.SkipFrom)
		return
	case ir.GuardPaths:
		if len(traits.Addresses) == 0 {
			r.Addresses = append(r.Addresses, paths+" for no client")
		}
	case ir.GuardCustom:
		if r.Access == public {
			r.Access, r.whyUnknown = unknown, "custom filter"
		}
	}
	if f.Addresses != nil {
		for _, name := range IPListNames(f.Addresses) {
			r.addGuardAs(kind, name)
		}
		return
	}
	r.addGuard(kind)
}

// IPListNames returns the names of the guard for people, which are the fields of a RoutePolicy. rules may be nil.
func IPListNames(rules *ir.AddressRules) (names []string) {
	if rules == nil {
		return nil
	}
	if len(rules.Allow) > 0 {
		names = append(names, "ipAllow")
	}
	if len(rules.Deny) > 0 {
		names = append(names, "ipDeny")
	}
	if names == nil { // Rules that cannot be read have neither list.
		return []string{"IP list"}
	}
	return names
}

func (r *Route) addGuard(name string) { r.addGuardAs(name, name) }

// addGuardAs adds each name once. Several policies can set the same kind of guard, and their order follows their age.
func (r *Route) addGuardAs(name, inTable string) {
	if !slices.Contains(r.Guards, name) {
		r.Guards = append(r.Guards, name)
	}
	if !slices.Contains(r.tableGuards, inTable) {
		r.tableGuards = append(r.tableGuards, inTable)
	}
}

func (r *Route) addLogin(name string, exempt strength.Exemptions, skipFrom []ir.AddressRange) {
	switch {
	case exempt.DuringOutage:
		r.addGuard(name + " (fails open)")
	case exempt.Everyone:
		r.addGuard(name + " (optional)")
	case exempt.Listed:
		r.addGuardAs(name+" (optional)", name+" (except "+abridge(skipFrom)+")")
		r.asksOthers = true
	default:
		r.Access = authenticated
		r.addGuard(name)
	}
}

// abridge names only the first range, because a long list would widen every row.
func abridge(ranges []ir.AddressRange) string {
	first := ranges[0].CIDR().String()
	if len(ranges) == 1 {
		return first
	}
	return fmt.Sprintf("%s and %d more", first, len(ranges)-1)
}

func (r *Route) addRanges(introduction string, ranges []ir.AddressRange) {
	var list []string
	for _, each := range ranges {
		list = append(list, each.CIDR().String())
	}
	if list != nil {
		r.Addresses = append(r.Addresses, introduction+" "+strings.Join(list, ", "))
	}
}
