package strength

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares the rules of authorization guards.

// authorizationWeakening returns nil if the successors reject every request that f rejects.
func (c *Comparison) authorizationWeakening(f *ir.Feature, successors []*ir.Feature, was, now ir.Guards) *Weakening {
	if len(successors) == 0 {
		return &Weakening{Guard: Authorization, Detail: f.String() + " is no longer required"}
	}
	if f.Authorization.ReadsAddress() && c.ClientAddressDiffers() {
		return &Weakening{Guard: Authorization, Detail: differentHop, Replaced: true, Origins: slices.Concat(c.Base.Chain.Origins, c.Next.Chain.Origins)}
	}
	// Equal rules admit other clients if they read another guard, as when a team adds its own issuer to the Gateway's login.
	readsOtherGuards := func(x *ir.Feature) bool { return !c.readsSameIdentity(f, x, was, now) }
	alike := slices.DeleteFunc(slices.Clone(successors), readsOtherGuards)
	detail := admitsMore(f.Authorization, alike)
	switch {
	case detail == "":
		return nil
	case admitsMore(f.Authorization, successors) == "":
		return &Weakening{Guard: Authorization, Detail: f.String() + " reads the identity from changed guards", Replaced: true, Origins: featureOrigins(was, now)}
	}
	return &Weakening{Guard: Authorization, Detail: detail}
}

func featureOrigins(was, now ir.Guards) (origins []ir.Origin) {
	for _, f := range slices.Concat(was.Features, now.Features) {
		if f.Traits().Guard == ir.GuardAuthentication {
			origins = append(origins, f.Origins...)
		}
	}
	return origins
}

// admitsMore describes requests that may pass all guards of now although was rejects them, or returns "".
func admitsMore(was *ir.Authorization, now []*ir.Feature) string {
	var denied []ir.AuthorizationRule
	for _, f := range now {
		denied = append(denied, f.Authorization.Deny...)
	}
	for _, rule := range was.Deny {
		if !isCovered(rule, denied) {
			return "authorization no longer denies " + describeRule(rule)
		}
	}
	if len(was.Allow) == 0 {
		return ""
	}
	// A request must pass each guard, so one guard that allows no more than was is enough.
	detail := "authorization no longer requires " + listutil.Joined(was.Allow, describeRule)
	var known []ir.AuthorizationRule
	for _, rule := range was.Allow {
		known = append(known, rule.AsAllowRule())
	}
	known = append(known, denied...)
	isNew := func(rule ir.AuthorizationRule) bool { return !isCovered(rule.AsAllowRule(), known) }
	for _, f := range now {
		if len(f.Authorization.Allow) == 0 {
			continue
		}
		i := slices.IndexFunc(f.Authorization.Allow, isNew)
		if i < 0 {
			return ""
		}
		detail = "authorization now allows " + describeRule(f.Authorization.Allow[i])
	}
	return detail
}

// describeRule omits the values of headers, which can be tokens.
func describeRule(rule ir.AuthorizationRule) string {
	rule.Headers = slices.Clone(rule.Headers)
	for i, h := range rule.Headers {
		rule.Headers[i] = ir.IdentityCondition{Name: h.Name, Values: []string{snapshot.Mask}}
	}
	return rule.String()
}

// isCovered reports whether every request that matches the rule is known to match one of the others. They can share the values
// of one condition, as two rules for the groups a and b cover one for both.
func isCovered(rule ir.AuthorizationRule, others []ir.AuthorizationRule) bool {
	hasWiderRule := func(part ir.AuthorizationRule) bool {
		return slices.ContainsFunc(others, func(other ir.AuthorizationRule) bool { return matchesNoMore(part, other) })
	}
	if hasWiderRule(rule) {
		return true
	}
	return slices.ContainsFunc(divisions(rule), func(parts []ir.AuthorizationRule) bool { return listutil.Every(parts, hasWiderRule) })
}

// divisions returns, for each condition of the rule, copies of the rule that have one of that condition's values each.
func divisions(rule ir.AuthorizationRule) (all [][]ir.AuthorizationRule) {
	divide := func(conditionsOf func(*ir.AuthorizationRule) *[]ir.IdentityCondition) {
		for i, condition := range *conditionsOf(&rule) {
			var parts []ir.AuthorizationRule
			for _, single := range singleValues(condition) {
				part := rule
				*conditionsOf(&part) = slices.Replace(slices.Clone(*conditionsOf(&rule)), i, i+1, single)
				parts = append(parts, part)
			}
			all = append(all, parts)
		}
	}
	divide(func(r *ir.AuthorizationRule) *[]ir.IdentityCondition { return &r.Claims })
	divide(func(r *ir.AuthorizationRule) *[]ir.IdentityCondition { return &r.Headers })
	var byAddress []ir.AuthorizationRule
	for address := range slices.Chunk(rule.Addresses, 1) {
		byAddress = append(byAddress, ir.AuthorizationRule{Claims: rule.Claims, Headers: rule.Headers, Addresses: address})
	}
	return slices.DeleteFunc(append(all, byAddress), func(parts []ir.AuthorizationRule) bool { return len(parts) < 2 })
}

func singleValues(c ir.IdentityCondition) (list []ir.IdentityCondition) {
	for value := range slices.Chunk(c.Values, 1) {
		list = append(list, ir.IdentityCondition{Name: c.Name, Values: value})
	}
	for suffix := range slices.Chunk(c.Suffixes, 1) {
		list = append(list, ir.IdentityCondition{Name: c.Name, Suffixes: suffix})
	}
	return list
}

// matchesNoMore reports whether every request that matches narrow also matches wide.
func matchesNoMore(narrow, wide ir.AuthorizationRule) bool {
	if !meetsAll(narrow.Claims, wide.Claims) || !meetsAll(narrow.Headers, wide.Headers) {
		return false
	}
	return !newlyAllowed([]*ir.AddressRules{{Allow: wide.Addresses}}, []*ir.AddressRules{{Allow: narrow.Addresses}}).Exists()
}

// meetsAll reports whether an identity that meets the given conditions also meets the required ones.
func meetsAll(given, required []ir.IdentityCondition) bool {
	return listutil.Every(required, func(wide ir.IdentityCondition) bool {
		hasSuffix := func(text string) bool {
			return slices.ContainsFunc(wide.Suffixes, func(suffix string) bool { return strings.HasSuffix(text, suffix) })
		}
		accepts := func(value string) bool {
			// A value such as 42 also matches a claim that is a number, and a suffix does not.
			matchesSuffix := isOnlyText(value) && hasSuffix(value)
			return matchesSuffix || slices.Contains(wide.Values, value)
		}
		return slices.ContainsFunc(given, func(narrow ir.IdentityCondition) bool {
			sameName := slices.Equal(ir.ClaimPath(narrow.Name), ir.ClaimPath(wide.Name))
			return sameName && listutil.Every(narrow.Values, accepts) && listutil.Every(narrow.Suffixes, hasSuffix)
		})
	})
}

func isOnlyText(value string) bool {
	return value != "true" && value != "false" && strings.Trim(value, "+-0123456789") != ""
}

// readsSameIdentity reports whether the claims and headers that both versions of an authorization read have the same meaning.
func (c *Comparison) readsSameIdentity(old, current *ir.Feature, was, now ir.Guards) bool {
	// A route with an error is closed. The rules of a policy whose route is gone have no sources, and any will do.
	before, _ := old.IdentitySources(was.Features)
	after, _ := current.IdentitySources(now.Features)
	// A client that no longer skips a login gains an identity, with which it may match an allow rule.
	sameGuard := func(x, y *ir.Feature) bool {
		return c.acceptsFewerCredentials(y, x) && slices.Equal(x.SkipFrom, y.SkipFrom)
	}
	differ := func(x, y []*ir.Feature, same func(x, y *ir.Feature) bool) bool {
		return len(x) > 0 && len(y) > 0 && !slices.EqualFunc(x, y, same)
	}
	if differ(before.Tokens, after.Tokens, sameGuard) {
		return false
	}
	for name, sources := range before.Headers {
		sameValue := func(x, y *ir.Feature) bool {
			return sameGuard(x, y) && slices.Equal(claimsOfHeader(x, name), claimsOfHeader(y, name))
		}
		if differ(sources, after.Headers[name], sameValue) {
			return false
		}
	}
	return true
}

// claimsOfHeader returns the claim that each provider of a guard copies to the header. If x-email gets the claim "nickname" in
// place of "email", users choose its value.
func claimsOfHeader(guard *ir.Feature, name string) (claims []string) {
	for _, p := range guard.TokenProviders() {
		for _, h := range p.ClaimsToHeaders {
			if strings.EqualFold(h.Header, name) {
				claims = append(claims, p.Issuer+" "+h.Claim)
			}
		}
	}
	return claims
}
