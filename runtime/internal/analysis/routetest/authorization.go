package routetest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// authorization returns the step for the authorization guards among a route's features. Envoy checks a guard with a condition on a
// header after all logins, and any other guard as soon as the tokens are verified.
func (c *client) authorization(features []*ir.Feature, withHeaders bool) func(*ir.Feature) *response {
	return func(f *ir.Feature) *response {
		if f.Authorization == nil {
			return nil
		}
		sources, err := f.IdentitySources(features)
		if err != nil {
			return &response{status: http.StatusServiceUnavailable, rejectedBy: "closed", reason: err.Error()}
		}
		if readsHeaders := len(sources.Headers) > 0; readsHeaders != withHeaders {
			return nil
		}
		matches := func(rule ir.AuthorizationRule) bool { return c.matchesRule(rule.AsAllowRule(), sources, false) }
		denies := func(rule ir.AuthorizationRule) bool { return c.matchesRule(rule, sources, true) }
		rejection := &response{status: http.StatusForbidden, rejectedBy: "authorization"}
		if i := slices.IndexFunc(f.Authorization.Deny, denies); i >= 0 {
			rejection.reason = "the client matches the deny rule " + f.Authorization.Deny[i].String()
			return rejection
		}
		if allow := f.Authorization.Allow; len(allow) > 0 && !slices.ContainsFunc(allow, matches) {
			rejection.reason = "the client matches no allow rule"
			return rejection
		}
		return nil
	}
}

// checkOneIdentity returns the step that rejects a client whose claims give a header different values. It applies to the logins that
// an authorization reads.
func (c *client) checkOneIdentity(features []*ir.Feature) func(*ir.Feature) *response {
	return func(f *ir.Feature) *response {
		if f.Authorization == nil {
			return nil
		}
		sources, _ := f.IdentitySources(features) // An earlier step handles the error.
		for _, login := range slices.Concat(sources.Tokens, slices.Concat(slices.Collect(maps.Values(sources.Headers))...)) {
			providers := c.acceptingProviders([]*ir.Feature{login})
			if len(providers) == 0 {
				continue
			}
			values := map[string]string{}
			for _, h := range providers[0].ClaimsToHeaders {
				name, value := strings.ToLower(h.Header), claimText(c.claimValue(&providers[0], h.Claim))
				values[name] = cmp.Or(values[name], value)
				if value != "" && value != values[name] {
					return &response{status: http.StatusForbidden, rejectedBy: "authorization", reason: "two claims give one header different values"}
				}
			}
		}
		return nil
	}
}

func (c *client) matchesRule(rule ir.AuthorizationRule, sources ir.IdentitySources, denies bool) bool {
	if len(rule.Addresses) > 0 && !c.isIn(rule.Addresses) {
		return false
	}
	for _, condition := range rule.Headers {
		logins := sources.Headers[condition.Name]
		matchesClaim := denies && c.hasDeniedClaimInHeader(condition, logins)
		header := c.identityHeader(condition.Name, logins)
		matchesItem := denies && hasDeniedItem(condition, header)
		if !matchesClaim && !matchesItem && !meets(condition, header) {
			return false
		}
	}
	hasAllClaims := func(p ir.JWTProvider) bool {
		return !slices.ContainsFunc(rule.Claims, func(condition ir.IdentityCondition) bool {
			if denies {
				return !c.hasDeniedClaim(&p, condition.Name, condition)
			}
			values, _ := c.claim(&p, condition.Name)
			return !meets(condition, values)
		})
	}
	return len(rule.Claims) == 0 || slices.ContainsFunc(c.acceptingProviders(sources.Tokens), hasAllClaims)
}

// hasDeniedClaim reports whether a claim meets the condition of a deny rule, under a reading of its name or by a key of an object.
func (c *client) hasDeniedClaim(p *ir.JWTProvider, name string, condition ir.IdentityCondition) bool {
	return slices.ContainsFunc(ir.DeniedClaimPaths(name), func(keys []string) bool {
		if len(keys) == 1 {
			name = strings.ReplaceAll(keys[0], ".", `\.`)
		}
		object, _ := c.claimValue(p, name).(map[string]any)
		isKey := func(value string) bool {
			_, isPresent := object[value]
			return isPresent
		}
		values, _ := c.claim(p, name)
		return meets(condition, values) || slices.ContainsFunc(condition.Values, isKey)
	})
}

// hasDeniedClaimInHeader is hasDeniedClaim for the claims that the logins copy to the condition's header.
func (c *client) hasDeniedClaimInHeader(condition ir.IdentityCondition, logins []*ir.Feature) bool {
	for _, p := range c.acceptingProviders(logins) {
		for _, h := range p.ClaimsToHeaders {
			if strings.EqualFold(h.Header, condition.Name) && c.hasDeniedClaim(&p, h.Claim, condition) {
				return true
			}
		}
	}
	return false
}

// hasDeniedItem reports whether a header is a list with an item that satisfies the condition of a deny rule.
func hasDeniedItem(condition ir.IdentityCondition, header []any) bool {
	if len(header) == 0 {
		return false
	}
	return slices.ContainsFunc(ir.ListSeparators, func(separator string) bool {
		// The search does not split the header, because a value can contain a separator itself.
		list := claimText(header[0]) + separator
		endsItem := func(suffix string) bool { return strings.Contains(list, suffix+separator) }
		isItem := func(value string) bool { return strings.Contains(separator+list, separator+value+separator) }
		return slices.ContainsFunc(condition.Values, isItem) || slices.ContainsFunc(condition.Suffixes, endsItem)
	})
}

// meets reports whether one of the values satisfies the condition.
func meets(condition ir.IdentityCondition, values []any) bool {
	return slices.ContainsFunc(values, func(value any) bool {
		text, isText := value.(string)
		hasSuffix := isText && slices.ContainsFunc(condition.Suffixes, func(suffix string) bool { return strings.HasSuffix(text, suffix) })
		return hasSuffix || slices.Contains(condition.Values, claimText(value))
	})
}

// identifiedBy reports whether a login establishes the client's identity.
func (c *client) identifiedBy(login *ir.Feature) bool {
	failedOpen := c.hasAuthStatus(login.ExternalAuth) && c.authStatus >= http.StatusInternalServerError
	return c.identity != nil && !c.isIn(login.SkipFrom) && !failedOpen
}

// acceptingProviders returns the providers of the logins that have accepted a token of the client.
func (c *client) acceptingProviders(logins []*ir.Feature) (providers []ir.JWTProvider) {
	for _, login := range logins {
		if !c.identifiedBy(login) {
			continue
		}
		for _, p := range c.issuersOf(login) {
			if c.missingClaim(&p) == nil {
				providers = append(providers, p)
			}
		}
	}
	return providers
}

// identityHeader returns the value that one of the logins sets, as a list with at most one element. The request's own header never
// counts, because Envoy removes it.
func (c *client) identityHeader(name string, logins []*ir.Feature) []any {
	if !slices.ContainsFunc(logins, c.identifiedBy) {
		return nil
	}
	for listed, value := range c.identity.Headers {
		if strings.EqualFold(listed, name) {
			return []any{value}
		}
	}
	// Each JWT guard removes its headers before it sets them, so only the last one counts.
	var last []ir.JWTProvider
	for i := range logins {
		if providers := c.acceptingProviders(logins[i : i+1]); providers != nil {
			last = providers
		}
	}
	for _, p := range last {
		for _, h := range p.ClaimsToHeaders {
			if text := claimText(c.claimValue(&p, h.Claim)); text != "" && strings.EqualFold(h.Header, name) {
				return []any{text}
			}
		}
	}
	return nil
}
