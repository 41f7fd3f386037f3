package attach

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var (
	codeUntrusted = snapshot.Closed.Code("CH-ATTACH-501", "Authorization rule has no trusted identity",
		"A rule of authorization reads a claim or header that no trusted guard of the route supplies, as with a "+
			"misspelled header, so the route responds with 503. It also does if an untrusted guard sets that header, or takes "+
			"an API key from it. An untrusted external auth counts as setting every header, also as an HTTPRoute's filter. An "+
			"untrusted JWT guard does not affect rules that read only claims: requests must pass it, but the rules ignore its "+
			"tokens. A rule trusts the guards of its own namespace and of the platform namespaces. Outside the platform "+
			"namespaces, it also trusts those of the route's Gateway, ListenerSet or Host, but a rule on a Gateway does not "+
			"trust another namespace's ListenerSet. The AuthService supplies no identity, because Envoy does not remove the "+
			"client's values of its headers.",
		"Give the route a trusted guard that verifies a token or sets the header, or remove the untrusted guard. "+
			"A route that skips its authentication must skip the rules too. If another repository has the authentication, include its manifests.")
	codeAnonymousPasses = snapshot.Notice.Code("CH-ATTACH-502", "A client without an identity passes a deny rule",
		"A rule of authorization.deny reads an identity that some clients lack, because of an optional JWT, skipAuthenticationFrom or failOpen. "+
			"Those clients match no condition on claims or headers, so the rule does not reject them.",
		"Require authentication from every client, or add allow rules that need an identity.")
	codeSharedClaimHeader = snapshot.Notice.Code("CH-ATTACH-510", "Two claims share a header on a route with authorization",
		"Authorization requires one value in each identity header, so that the rules and the backend see the same user. "+
			"If one provider copies both claims, a token with different values in them gets 403. So does a request whose "+
			"tokens, such as one in a header and one in a cookie, give the header different values. One token in several "+
			"places gives the backend one value. Of two guards, the later one replaces the header.",
		"Give each claim its own header in claimsToHeaders.")
)

func isAuthorization(f *ir.Feature) bool { return f.Traits().Guard == ir.GuardAuthorization }

// bindRules records whose guards each authorization of the route trusts, and closes the route if one cannot be enforced.
func (p *pass) bindRules(a *attachedRoute) {
	r := a.route
	if !slices.ContainsFunc(r.Features, isAuthorization) {
		return
	}
	r.Features = ir.Replace(r.Features, func(f *ir.Feature) *ir.Feature {
		if !isAuthorization(f) {
			return f
		}
		bound := *f
		bound.Authorization = new(*f.Authorization)
		bound.Authorization.Trusts = p.trustedOrigins(a, f)
		return &bound
	})
	if p.Preview {
		return
	}
	// RedirectFirst removes the rules from such a route, whose listener may have no login. Otherwise the back end closes it.
	if toHTTPS, isLink := r.RedirectTarget(); toHTTPS && !isLink {
		return
	}
	for _, f := range r.Features {
		if !isAuthorization(f) {
			continue
		}
		sources, err := f.IdentitySources(r.Features)
		if err != nil {
			p.closeUntrusted(a, f, err)
			return
		}
		p.checkDenyRules(a, f, sources)
		p.checkClaimHeaders(a, f, sources)
	}
}

// trustedOrigins returns the objects in other namespaces whose guards on the route an authorization trusts.
func (p *pass) trustedOrigins(a *attachedRoute, rules *ir.Feature) (trusted []ir.Origin) {
	namespace := cmp.Or(rules.Origins...).Namespace
	for _, guard := range a.route.Features {
		if guard == nil {
			continue
		}
		for _, o := range guard.Origins {
			if o.Namespace == namespace || slices.Contains(trusted, o) {
				continue
			}
			trustsAsParent := !p.isPlatform(namespace) && a.isParentFor(o, rules)
			if trustsAsParent || p.isPlatform(o.Namespace) {
				trusted = append(trusted, o)
			}
		}
	}
	return trusted
}

func (s *Stage) isPlatform(namespace string) bool {
	return s.IsPlatform != nil && s.IsPlatform(namespace)
}

// isParentFor reports whether a policy targets the route's Gateway or Host, and is not narrower than the rules. A Gateway's rules
// must not trust the login that a team puts on its own ListenerSet.
func (a *attachedRoute) isParentFor(policy ir.Origin, rules *ir.Feature) bool {
	ofRules := levelRule
	for _, l := range a.layers {
		if slices.Contains(rules.Origins, l.Origin.Ref) {
			ofRules = min(ofRules, l.level)
		}
	}
	return slices.ContainsFunc(a.layers, func(l layer) bool {
		return l.Origin.Ref == policy && slices.Contains(ownLevels[:], l.level) && l.level <= ofRules
	})
}

// closeUntrusted reports the error on the route, so that a team's guard cannot make the platform's policy invalid.
func (p *pass) closeUntrusted(a *attachedRoute, rules *ir.Feature, cause error) {
	route := cmp.Or(a.route.Origins...)
	a.route = a.route.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidPolicy)
	a.route.Policies = rules.Origins
	message := fmt.Sprintf("%s responds with 503: %v", route, cause)
	a.diagnostics = append(a.diagnostics, p.warn(rules, codeUntrusted, "", message, codeUntrusted.Cure)...)
	if o := p.get(route); o != nil {
		a.diagnostics = append(a.diagnostics, o.About(snapshot.Error, codeUntrusted, "", "the route responds with 503: "+cause.Error(), codeUntrusted.Cure))
	}
}

// checkClaimHeaders warns about each header to which the guards that the rules read copy two claims.
func (p *pass) checkClaimHeaders(a *attachedRoute, rules *ir.Feature, sources ir.IdentitySources) {
	read := slices.Concat(sources.Tokens, slices.Concat(slices.Collect(maps.Values(sources.Headers))...))
	claims := map[string]string{} // by header
	for _, guard := range a.route.Features {
		if !slices.Contains(read, guard) {
			continue
		}
		// The providers of one guard are alternatives, so each is compared only with itself and with earlier guards.
		earlier := maps.Clone(claims)
		for _, provider := range guard.TokenProviders() {
			seen := maps.Clone(earlier)
			for _, h := range provider.ClaimsToHeaders {
				name := strings.ToLower(h.Header)
				if other := seen[name]; other != "" && other != h.Claim {
					effect := "a token with different values in them gets 403"
					if other == earlier[name] {
						effect = "only the claim " + h.Claim + " counts"
					}
					message := fmt.Sprintf("%s of %s copies the claim %s to the header %s, which also gets the claim %s; %s",
						guard.At, cmp.Or(guard.Origins...), h.Claim, name, other, effect)
					a.diagnostics = append(a.diagnostics, p.warn(rules, codeSharedClaimHeader, "", message, codeSharedClaimHeader.Cure)...)
				}
				seen[name], claims[name] = h.Claim, h.Claim
			}
		}
	}
}

// checkDenyRules warns about each deny rule that a client passes, and is then admitted, because it has no identity.
func (p *pass) checkDenyRules(a *attachedRoute, rules *ir.Feature, sources ir.IdentitySources) {
	alwaysIdentifies := func(guard *ir.Feature) bool { return strength.Of(guard) == ir.Login }
	for i, rule := range rules.Authorization.Deny {
		for _, guards := range sourcesOfRule(rule, sources) {
			if slices.ContainsFunc(guards, alwaysIdentifies) || !a.admitsWithout(guards) {
				continue
			}
			message := fmt.Sprintf("a client without an identity passes this rule, because %s of %s %s", guards[0].At, cmp.Or(guards[0].Origins...), describeLapse(guards[0]))
			a.diagnostics = append(a.diagnostics, p.warn(rules, codeAnonymousPasses, fmt.Sprintf(".deny[%d]", i), message, codeAnonymousPasses.Cure)...)
			break
		}
	}
}

// sourcesOfRule returns the guards that can supply the rule's claims, and those for each of its headers.
func sourcesOfRule(rule ir.AuthorizationRule, sources ir.IdentitySources) (lists [][]*ir.Feature) {
	if len(rule.Claims) > 0 {
		lists = append(lists, sources.Tokens)
	}
	for _, header := range rule.Headers {
		lists = append(lists, sources.Headers[header.Name])
	}
	return lists
}

func describeLapse(guard *ir.Feature) string {
	switch {
	case guard.Traits().Anonymous:
		return "is optional"
	case guard.Traits().FailOpen:
		return "has failOpen"
	}
	return "is skipped for the clients of skipAuthenticationFrom"
}

// admitsWithout reports whether a client can match an allow rule of each authorization without an identity from the guards.
func (a *attachedRoute) admitsWithout(missing []*ir.Feature) bool {
	isPresent := func(guard *ir.Feature) bool { return !slices.Contains(missing, guard) }
	areAllMissing := func(guards []*ir.Feature) bool { return !slices.ContainsFunc(guards, isPresent) }
	for _, f := range a.route.Features {
		if !isAuthorization(f) || len(f.Authorization.Allow) == 0 {
			continue
		}
		sources, _ := f.IdentitySources(a.route.Features) // bindRules handles the error.
		canMatch := func(rule ir.AuthorizationRule) bool {
			return !slices.ContainsFunc(sourcesOfRule(rule, sources), areAllMissing)
		}
		if !slices.ContainsFunc(f.Authorization.Allow, canMatch) {
			return false
		}
	}
	return true
}
