package attach

import (
	"encoding/json"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file decides which routes are served although a Wasm module failed to translate their policy. Until the failure, the policy's
// guards applied in addition to the hand-written ones, so an unrelated guard must not replace them.

var (
	// equivalentLogins has the RoutePolicy's field for each login of a SecurityPolicy.
	equivalentLogins = map[string]string{"apiKeyAuth": "apiKey", "basicAuth": "basicAuth", "extAuth": "externalAuth", "jwt": "jwt", "oidc": "oidc"}
	// translatedGuards are the guards that the translation of a SecurityPolicy can have.
	translatedGuards = []string{"ipAllow", "ipDeny", "authorization", "jwt", "oidc", "basicAuth", "externalAuth"}
)

// securitySpec is a part of a SecurityPolicy's spec.
type securitySpec struct {
	MergeType     string
	Authorization struct {
		DefaultAction string
		Rules         []struct {
			Principal struct{ ClientCIDRs, JWT, Headers json.RawMessage }
		}
	}
}

func (l layer) isFromSecurityPolicy() bool {
	return l.Origin.Root().GroupKind() == api.KindSecurityPolicy
}

func (l layer) securitySpec() securitySpec {
	var doc struct{ Spec securitySpec }
	_ = json.Unmarshal(l.Origin.Root().Raw, &doc) // The other fields are still decoded.
	return doc.Spec
}

// isOverridden reports whether a narrower SecurityPolicy replaces an untranslated one, as it would replace its translation.
func isOverridden(foreign layer, layers []layer) bool {
	if !targets.IsStandIn(foreign.Origin) || !foreign.isFromSecurityPolicy() {
		return false
	}
	return slices.ContainsFunc(layers, func(l layer) bool {
		isNarrower := l.level > foreign.level && !l.isBorrowed()
		inheritsGuard := slices.ContainsFunc(translatedGuards, func(name string) bool { return !slices.Contains(l.Skip, name) })
		return isNarrower && !inheritsGuard && l.isFromSecurityPolicy() && l.securitySpec().MergeType == ""
	})
}

// replacesEveryGuard reports whether each guard of an untranslated policy has a candidate of its own type.
func replacesEveryGuard(standIn layer, candidates []replacement) bool {
	return len(candidates) > 0 && !slices.ContainsFunc(standIn.Guards, func(g ir.PolicyGuard) bool { return !replacesGuard(standIn, g, candidates) })
}

func replacesGuard(standIn layer, g ir.PolicyGuard, candidates []replacement) bool {
	switch {
	case g.Name == "", g.Name == "csrf":
		return true // No guard of a RoutePolicy has this type.
	case !standIn.isFromSecurityPolicy():
		return slices.ContainsFunc(candidates, func(r replacement) bool { return strength.NeedsIdentity(r.guard.Feature) == g.ForeignLogin })
	case g.Name == "authorization":
		return replacesRules(standIn, candidates)
	}
	// An unknown field could be any misspelled guard, so it has no equivalent.
	return slices.ContainsFunc(candidates, func(r replacement) bool { return r.guard.Name == equivalentLogins[g.Name] })
}

// replacesRules reports whether the candidates have the default action of a SecurityPolicy's authorization, and read what it reads.
func replacesRules(standIn layer, candidates []replacement) bool {
	rules := standIn.securitySpec().Authorization
	var wantsIdentity, wantsAddress, hasIdentity, hasAddress bool
	for _, r := range rules.Rules {
		wantsIdentity = wantsIdentity || r.Principal.JWT != nil || r.Principal.Headers != nil
		wantsAddress = wantsAddress || r.Principal.ClientCIDRs != nil
	}
	for _, r := range candidates {
		f := r.guard.Feature
		// A route's list usually adds to its Gateway's. Only skipGuards shows that it is meant as a replacement.
		skipsParent := slices.Contains(r.from.Skip, r.guard.Name) && r.from.mayOverride(standIn)
		isAdditional := standIn.isInherited() && !skipsParent
		onlyDenies := strength.Declared(f) == ir.DenyList
		hasSameDefault := onlyDenies == (rules.DefaultAction == "Allow")
		if isAdditional || !hasSameDefault || f.Traits().Guard == ir.GuardAuthentication {
			continue
		}
		hasIdentity = hasIdentity || strength.NeedsIdentity(f)
		hasAddress = hasAddress || readsAddress(f)
	}
	switch {
	case wantsIdentity && wantsAddress:
		return hasIdentity && hasAddress
	case wantsIdentity:
		return hasIdentity
	}
	return hasAddress
}

func readsAddress(f *ir.Feature) bool {
	if !isAuthorization(f) {
		return f.Traits().Guard == ir.GuardAddress
	}
	hasAddresses := func(rule ir.AuthorizationRule) bool { return len(rule.Addresses) > 0 }
	return slices.ContainsFunc(slices.Concat(f.Authorization.Allow, f.Authorization.Deny), hasAddresses)
}

// streamLayer returns another gateway's policy as a layer of a TCP or TLS route. Its logins need no replacement there.
func streamLayer(foreign *ir.RoutePolicy) layer {
	if targets.IsStandIn(foreign.Origin) {
		foreign = new(*foreign)
		foreign.Guards = slices.DeleteFunc(slices.Clone(foreign.Guards), func(g ir.PolicyGuard) bool { return !guardsConnections(g) })
	}
	return layer{RoutePolicy: foreign, level: levelRoute}
}
