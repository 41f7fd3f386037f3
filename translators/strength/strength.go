// Package strength decides how strong guards are, and whether one set of guards is weaker than another. The compiler and every report
// use it, so that they agree about one route.
//
// A stranger is a client without credentials or a listed address. [Of] returns what a guard asks of a client, whatever it is called:
//
//	ir.Login      basicAuth; an allow rule for a claim
//	ir.AllowList  ipAllow: [192.0.2.0/24]; a login with skipAuthenticationFrom
//	ir.DenyList   ipDeny
//	ir.NoGuard    ipAllow: [0.0.0.0/0]; an optional JWT; failOpen; a rate limit; a translator's filter
//
// Only the first two keep strangers out.
//
// The callers differ in which mistake is safe, so the names say what happens in doubt. Where true opens a route or reports a fact,
// use [CertainlyRejectsStrangers], [CertainlyHas] or [CertainWidenings]. Where it fails a review or keeps a route closed, use
// [MayAdmitStrangers] or a [Comparison].
package strength

import (
	"net/netip"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Of returns the strength that a feature, which may be nil, has for every request and at all times.
func Of(f *ir.Feature) ir.GuardStrength {
	switch {
	case f == nil:
		return ir.NoGuard
	case f.Addresses != nil:
		return ofAddresses(f.Addresses)
	case f.Authorization != nil:
		return ofRules(f.Authorization)
	case f.Traits().Guard == ir.GuardAuthentication:
		return ExemptionsOf(f).strength()
	}
	return ir.NoGuard
}

// OfAll returns the strength of the strongest guard, because a request must pass all.
func OfAll(g ir.Guards) ir.GuardStrength {
	hasAuthService := g.Auth != nil && !g.Auth.FailureModeAllow
	if hasAuthService || g.TLS.VerifiesClients() {
		return ir.Login
	}
	strongest := ir.NoGuard
	if g.Addresses != nil {
		strongest = ofAddresses(g.Addresses)
	}
	for _, f := range g.Features {
		strongest = max(strongest, Of(f))
	}
	return strongest
}

// CertainlyRejectsStrangers reports whether a feature, which may be nil, asks every client for credentials or a listed address.
func CertainlyRejectsStrangers(f *ir.Feature) bool { return Of(f) >= ir.AllowList }

// MayAdmitStrangers reports whether none of the guards certainly rejects strangers.
func MayAdmitStrangers(g ir.Guards) bool { return OfAll(g) < ir.AllowList }

// Declared returns the kind of guard that the author of a feature, which may be nil, has chosen. Use it only to decide what replaces
// another gateway's policy or annotation: there, ipAllow: [0.0.0.0/0] or failOpen repeats what the other gateway did.
func Declared(f *ir.Feature) ir.GuardStrength {
	switch {
	case f == nil, f.Traits().Anonymous:
		return ir.NoGuard
	case f.Addresses != nil && len(f.Addresses.Allow) == 0, f.Authorization != nil && len(f.Authorization.Allow) == 0:
		return ir.DenyList
	case NeedsIdentity(f):
		return ir.Login
	case f.Addresses != nil, f.Authorization != nil:
		return ir.AllowList
	}
	return ir.NoGuard
}

func ofAddresses(rules *ir.AddressRules) ir.GuardStrength {
	switch {
	case rules.Closed != "", listsClients(rules.Allow):
		return ir.AllowList
	case len(rules.Deny) > 0:
		return ir.DenyList
	}
	return ir.NoGuard
}

// ofRules returns the strength of the weakest allow rule, because a request needs only one.
func ofRules(rules *ir.Authorization) ir.GuardStrength {
	withoutIdentity := slices.DeleteFunc(slices.Clone(rules.Allow), readsIdentity)
	if len(rules.Allow) > 0 && len(withoutIdentity) == 0 {
		return ir.Login
	}
	var allowed []ir.AddressRange
	for _, rule := range withoutIdentity {
		allowed = append(allowed, rule.Addresses...)
	}
	hasNoCondition := func(rule ir.AuthorizationRule) bool { return len(rule.Addresses) == 0 }
	switch {
	case listsClients(allowed) && !slices.ContainsFunc(withoutIdentity, hasNoCondition):
		return ir.AllowList
	case len(rules.Deny) > 0:
		return ir.DenyList
	}
	return ir.NoGuard
}

func readsIdentity(rule ir.AuthorizationRule) bool { return len(rule.Claims)+len(rule.Headers) > 0 }

// NeedsIdentity reports whether the feature authenticates clients, or has rules about their claims or headers.
func NeedsIdentity(f *ir.Feature) bool {
	if f.Traits().Guard != ir.GuardAuthorization {
		return f.Traits().Guard == ir.GuardAuthentication
	}
	return slices.ContainsFunc(f.Authorization.Allow, readsIdentity) || slices.ContainsFunc(f.Authorization.Deny, readsIdentity)
}

// listsClients reports whether the ranges select some clients, and neither none nor all.
func listsClients(ranges []ir.AddressRange) bool { return len(ranges) > 0 && !coverEveryone(ranges) }

// coverEveryone reports whether the ranges have all addresses of one IP family. Public Ingresses write 0.0.0.0/0 without ::/0, and
// the two halves 0.0.0.0/1 and 128.0.0.0/1 are as open.
func coverEveryone(ranges []ir.AddressRange) bool {
	// Nobody covers a family with smaller ranges, and long lists are then cheap.
	const longestPrefix = 8
	var wide []netip.Prefix
	for _, r := range ranges {
		if r.Bits <= longestPrefix && r.CIDR().IsValid() {
			wide = append(wide, r.CIDR())
		}
	}
	parts := map[bool]int{}
	for _, p := range outermost(wide) {
		parts[p.Addr().Is4()] += 1 << (longestPrefix - p.Bits())
	}
	return max(parts[true], parts[false]) == 1<<longestPrefix
}

// Exemptions are the ways in which a client without credentials passes an authentication.
type Exemptions struct {
	// Everyone is set for an optional JWT, and for a skipAuthenticationFrom with all addresses. Listed is set for another such list.
	Everyone, Listed bool
	// DuringOutage is set for failOpen.
	DuringOutage bool
}

// ExemptionsOf returns the exemptions of a feature that authenticates.
func ExemptionsOf(f *ir.Feature) Exemptions {
	t := f.Traits()
	return Exemptions{Everyone: t.Anonymous || coverEveryone(f.SkipFrom), Listed: listsClients(f.SkipFrom), DuringOutage: t.FailOpen}
}

func (e Exemptions) strength() ir.GuardStrength {
	switch {
	case e.Everyone, e.DuringOutage:
		return ir.NoGuard
	case e.Listed:
		return ir.AllowList
	}
	return ir.Login
}

// AsksEveryClient reports whether a feature, which may be nil, needs credentials from every client while its server is available.
// That is the documented meaning of Rego's auth.required.
func AsksEveryClient(f *ir.Feature) bool {
	if f.Traits().Guard != ir.GuardAuthentication {
		return false
	}
	exempt := ExemptionsOf(f)
	return !exempt.Everyone && !exempt.Listed
}

// AnyAsksEveryClient is AsksEveryClient for the AuthService and the features of a route.
func AnyAsksEveryClient(g ir.Guards) bool {
	return g.Auth != nil || slices.ContainsFunc(g.Features, AsksEveryClient)
}

// DependsOnAddress reports whether a guard of the route, or a list of the Module resource, admits or rejects by address.
func DependsOnAddress(c *ir.FilterChain, r *ir.Route) bool {
	readsAddress := func(f *ir.Feature) bool {
		// A public Ingress overrides a default allow list with 0.0.0.0/0.
		admitsEveryone := f != nil && f.Addresses != nil && Of(f) == ir.NoGuard
		return f.GuardsByAddress() && !admitsEveryone
	}
	if slices.ContainsFunc(r.Features, readsAddress) {
		return true
	}
	hasNothingToProtect := r.Own || r.Rejects() || r.IsChallenge()
	return !hasNothingToProtect && ir.GuardsOf(c, r).Addresses != nil
}
