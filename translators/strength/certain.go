package strength

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file has the comparisons that answer true only without doubt.

// CertainlyHas reports whether the features of a route reject every request that a guard of another route on its filter chain
// rejects. It does not matter which objects configure them. all are the features of that other route.
func CertainlyHas(features []*ir.Feature, guard *ir.Feature, all []*ir.Feature) bool {
	class := guard.Traits().Guard
	switch {
	case class == "", slices.Contains(features, guard):
		return true
	case !slices.ContainsFunc(features, func(f *ir.Feature) bool { return f.Traits().Guard == class }):
		return false
	case class == ir.GuardPaths:
		return slices.ContainsFunc(features, func(f *ir.Feature) bool { return restrictsAsMuch(f, guard) })
	case class == ir.GuardAddress:
		all = []*ir.Feature{guard} // The other lists do not count.
	}
	now := ir.Guards{Features: features}
	return new(Comparison).featureWeakening(guard, ofClass(features, class), ir.Guards{Features: all}, now) == nil
}

// restrictsAsMuch also accepts another version of the same restriction, because its prefixes differ with each route's rewrite.
func restrictsAsMuch(f, guard *ir.Feature) bool {
	if !f.RestrictsPaths() {
		return false
	}
	isSameField := len(f.Origins) > 0 && f.At == guard.At && slices.Equal(f.Origins, guard.Origins)
	coversPaths := listutil.Every(guard.RestrictedPaths.Prefixes, f.RestrictedPaths.Covers)
	return isSameField || (coversPaths && Contains(guard.RestrictedPaths.Allow, f.RestrictedPaths.Allow))
}

// CertainWidenings returns the guards of a route that admit further clients after an edit, for the history of a gateway. Another
// guard of unknown strength, a new key, a higher rate limit and a shorter ipDeny do not count. m is the route's new match.
func CertainWidenings(was, now ir.Guards, m *ir.Match) (out []Weakening) {
	c := &Comparison{ignoresKeys: true}
	for _, w := range c.tlsWeakenings(was.TLS, now.TLS) {
		if w.Guard == ClientCertificate && !w.Replaced {
			out = append(out, w)
		}
	}
	before, after := knownAddressGuards(was, now)
	if newlyAllowed(allowLists(before), allowLists(after)).Exists() {
		out = append(out, Weakening{Guard: IPRules})
	}
	for _, f := range was.Features {
		if c.certainlyWidens(f, was, now, m) {
			out = append(out, Weakening{Feature: f})
		}
	}
	return out
}

func allowLists(g ir.Guards) (lists []*ir.AddressRules) {
	for _, rules := range g.AddressRules() {
		lists = append(lists, &ir.AddressRules{Allow: rules.Allow})
	}
	return lists
}

func (c *Comparison) certainlyWidens(f *ir.Feature, was, now ir.Guards, m *ir.Match) bool {
	class := f.Traits().Guard
	switch {
	case class == ir.GuardPaths:
		return slices.ContainsFunc(f.RestrictedPaths.Prefixes, func(prefix string) bool {
			paths, _ := ir.RestrictedMatch(prefix) // The front end has validated it.
			return paths.MayOverlap(m) && NewClientBelow(prefix, was, now, m).Exists()
		})
	case class == ir.GuardAddress, Of(f) == ir.NoGuard:
		return false
	}
	successors := ofClass(now.Features, class)
	w := c.featureWeakening(f, successors, was, now)
	// A guard with a further audience counts as replaced, but admits all clients of the old one, and more.
	isWider := func(x *ir.Feature) bool { return class == ir.GuardAuthentication && c.implies(f, x) }
	return w != nil && (!w.Replaced || slices.ContainsFunc(successors, isWider))
}

// clearKeys removes the keys of all JWT providers from a copy of a feature.
func clearKeys(f *ir.Feature) {
	var lists [][]ir.JWTProvider
	if f.JWT != nil {
		lists = append(lists, f.JWT.Providers)
	}
	if f.OIDC != nil {
		lists = append(lists, f.OIDC.IDToken, f.OIDC.Bearer)
	}
	for _, providers := range lists {
		for i := range providers {
			providers[i].JWKS = ""
			providers[i].JWKSSecret = nil
			providers[i].RemoteJWKS = nil
			providers[i].Discovery = nil
		}
	}
}
