package ir

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Authorization admits or rejects a request by the identity that the route's other guards have established. Rejected requests get 403.
type Authorization struct {
	// Allow, if it is not empty, requires a request to match one of its rules.
	Allow []AuthorizationRule `json:"allow,omitempty"`
	// Deny rejects a request that matches one of its rules, even if Allow admits it.
	Deny []AuthorizationRule `json:"deny,omitempty"`
	// Trusts lists the objects outside the feature's namespace whose guards the rules may read. It is set when policies are attached.
	Trusts []Origin `json:"trusts,omitempty"`
}

// AuthorizationRule matches a request that meets all of its conditions. It has at least one.
type AuthorizationRule struct {
	// Claims must all be in one token that a trusted JWT or OIDC guard has accepted.
	Claims []IdentityCondition `json:"claims,omitempty"`
	// Headers are identity headers of trusted guards.
	Headers []IdentityCondition `json:"headers,omitempty"`
	// Addresses, if there are any, must contain the client's address.
	Addresses []AddressRange `json:"addresses,omitempty"`
}

// IdentityCondition matches a claim or header that equals one of Values or ends with one of Suffixes. Of a list, one element must match.
// In an allow rule, a suffix that is a domain name matches only the whole value, or after "@", ".", ":" or "/".
type IdentityCondition struct {
	// Name is that of a header in lower case, or of a claim as for RequiredClaim.
	Name     string   `json:"name"`
	Values   []string `json:"values,omitempty"`
	Suffixes []string `json:"suffixes,omitempty"`
}

// AsAllowRule returns the rule with only literal suffixes, for a rule of Allow. The suffix example.com must not admit
// eve@notexample.com. A deny rule needs no conversion, because a wider match is its safe side.
func (r AuthorizationRule) AsAllowRule() AuthorizationRule {
	r.Claims = withWholeDomains(r.Claims)
	r.Headers = withWholeDomains(r.Headers)
	return r
}

// domainBoundaries precede a domain in a mail address, a subdomain, a URN and a URL. A role such as shop:orders.read has that form too.
var domainBoundaries = []string{"@", ".", ":", "/"}

var domainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:[\pL\pN][\pL\pN-]*\.)+\pL[\pL\pN-]+$`) })

func withWholeDomains(conditions []IdentityCondition) (out []IdentityCondition) {
	for _, written := range conditions {
		c := IdentityCondition{Name: written.Name, Values: slices.Clip(written.Values)}
		for _, suffix := range written.Suffixes {
			if !domainName().MatchString(suffix) {
				c.Suffixes = append(c.Suffixes, suffix)
				continue
			}
			c.Values = append(c.Values, suffix)
			for _, boundary := range domainBoundaries {
				c.Suffixes = append(c.Suffixes, boundary+suffix)
			}
		}
		out = append(out, c)
	}
	return out
}

// String implements FeatureConfig.
func (c *Authorization) String() string {
	var parts []string
	if len(c.Deny) > 0 {
		parts = append(parts, "deny "+describeRules(c.Deny))
	}
	if len(c.Allow) > 0 {
		parts = append(parts, "allow "+describeRules(c.Allow))
	}
	return "authorization: " + strings.Join(parts, "; ")
}

func describeRules(rules []AuthorizationRule) string {
	var texts []string
	for _, r := range rules {
		r.Headers = slices.Clone(r.Headers)
		for i, h := range r.Headers { // The value of a header can be a token.
			r.Headers[i] = IdentityCondition{Name: h.Name, Values: []string{"xxxxx"}}
		}
		text := r.String()
		hasSeveralConditions := len(r.Claims)+len(r.Headers)+min(len(r.Addresses), 1) > 1
		if hasSeveralConditions && len(rules) > 1 {
			text = "(" + text + ")"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " or ")
}

// String describes the rule, as in "claim groups=admins|owners and header x-email=*@example.com".
func (r AuthorizationRule) String() string {
	var parts []string
	add := func(kind string, conditions []IdentityCondition) {
		for _, c := range conditions {
			accepted := slices.Clone(c.Values)
			for _, suffix := range c.Suffixes {
				accepted = append(accepted, "*"+suffix)
			}
			parts = append(parts, kind+" "+c.Name+"="+strings.Join(accepted, "|"))
		}
	}
	add("claim", r.Claims)
	add("header", r.Headers)
	if len(r.Addresses) > 0 {
		parts = append(parts, describeRanges("address in", r.Addresses))
	}
	return strings.Join(parts, " and ")
}

func (c *Authorization) traits() Traits {
	t := Traits{Guard: GuardAuthorization}
	for _, rule := range c.Allow {
		t = t.withAddresses("a rule allows", rule.Addresses)
	}
	for _, rule := range c.Deny {
		t = t.withAddresses("a rule denies", rule.Addresses)
	}
	return t
}

// ReadsAddress reports whether a rule has a condition on the client's address. c may be nil.
func (c *Authorization) ReadsAddress() bool { return c != nil && len(c.traits().Addresses) > 0 }

// ClaimPath splits the name of a nested claim at its dots. `\.` is a dot inside a key, as in `kubernetes\.io.namespace`.
// Without that escape, a URI such as "https://example.com/roles" is a single key.
func ClaimPath(name string) []string {
	const escapedDot, placeholder = `\.`, "\x00"
	if strings.Contains(name, ":") && !strings.Contains(name, escapedDot) {
		return []string{name}
	}
	keys := strings.Split(strings.ReplaceAll(name, escapedDot, placeholder), ".")
	for i, key := range keys {
		keys[i] = strings.ReplaceAll(key, placeholder, ".")
	}
	return keys
}

// DeniedClaimPaths returns the claims that a deny rule reads for a name: the nested one, and the one with the dots in its key.
func DeniedClaimPaths(name string) [][]string {
	nested := ClaimPath(name)
	if len(nested) == 1 || strings.Contains(name, `\.`) {
		return [][]string{nested}
	}
	return [][]string{nested, {name}}
}

// ListSeparators divide the items of a header such as "x-groups: staff,banned". A deny rule matches each item. An allow rule
// compares only the whole header, because a user may be able to choose a name that contains a separator.
var ListSeparators = []string{",", ", ", "|"}

// TokenProviders returns the providers whose tokens a JWT or OIDC guard verifies. f may be nil.
func (f *Feature) TokenProviders() []JWTProvider {
	switch {
	case f == nil:
	case f.JWT != nil:
		return f.JWT.Providers
	case f.OIDC != nil:
		return f.OIDC.Tokens().Providers
	}
	return nil
}

// IdentitySources are the guards of a route that the rules of an authorization read.
type IdentitySources struct {
	// Tokens are the trusted guards that verify tokens. The list is empty if no rule reads a claim.
	Tokens []*Feature
	// Headers has the trusted guards that set each header of the rules.
	Headers map[string][]*Feature
}

// IdentitySources finds the guards that an authorization feature reads, among the features of its route. If it returns an error,
// the route must close: a rule lacks a trusted source, or an untrusted guard could forge one of its headers.
func (f *Feature) IdentitySources(features []*Feature) (IdentitySources, error) {
	sources := IdentitySources{Headers: map[string][]*Feature{}}
	var problems []error
	for _, rule := range slices.Concat(f.Authorization.Deny, f.Authorization.Allow) {
		var err error
		if len(rule.Claims) > 0 {
			sources.Tokens, err = f.tokenSources(features)
			problems = append(problems, err)
		}
		for _, header := range rule.Headers {
			sources.Headers[header.Name], err = f.headerSources(header.Name, features)
			problems = append(problems, err)
		}
	}
	return sources, cmp.Or(problems...)
}

func (f *Feature) tokenSources(features []*Feature) (sources []*Feature, err error) {
	err = fmt.Errorf("%s reads claims, but the route has no jwt guard and no oidc guard that verifies a token", f.owner())
	for _, guard := range features {
		switch {
		case len(guard.TokenProviders()) == 0:
		case f.trusts(guard):
			sources = append(sources, guard)
		default:
			err = fmt.Errorf("%s reads claims, but does not trust the tokens that %s verifies", f.owner(), guard.owner())
		}
	}
	if len(sources) > 0 {
		return sources, nil
	}
	return nil, err
}

func (f *Feature) headerSources(name string, features []*Feature) (sources []*Feature, err error) {
	if strings.EqualFold(name, "authorization") || strings.EqualFold(name, "cookie") {
		return nil, fmt.Errorf("%s reads the header %s, which is not an identity header, because the client's value is not removed", f.owner(), name)
	}
	isHeader := func(other string) bool { return strings.EqualFold(other, name) }
	var available []string
	for _, guard := range features {
		traits := guard.Traits()
		if traits.Guard == GuardAuthentication {
			available = append(available, traits.IdentityHeaders...)
		}
		switch {
		case !f.trusts(guard) && guard.maySet(name):
			err = fmt.Errorf("%s reads the header %s, but does not trust %s, which can set it", f.owner(), name, guard.owner())
		case traits.Guard == GuardAuthentication && slices.ContainsFunc(traits.IdentityHeaders, isHeader):
			sources = append(sources, guard)
		}
	}
	if err == nil && len(sources) == 0 {
		known := cmp.Or(strings.Join(available, ", "), "none")
		err = fmt.Errorf("%s reads the header %s, but no guard of the route sets it as an identity header (the guards set %s)", f.owner(), name, known)
	}
	return sources, err
}

// trusts reports whether an authorization feature may read the identity from a guard, which may be nil.
func (f *Feature) trusts(guard *Feature) bool {
	if guard == nil || len(guard.Origins) == 0 {
		return len(f.Origins) == 0
	}
	isForeign := func(o Origin) bool {
		return o.Namespace != cmp.Or(f.Origins...).Namespace && !slices.Contains(f.Authorization.Trusts, o)
	}
	return !slices.ContainsFunc(guard.Origins, isForeign)
}

// maySet reports whether the feature can set or remove a request header after the client's value is gone. f may be nil.
func (f *Feature) maySet(name string) bool {
	if f == nil || f.ReservedHeaders != nil {
		return false
	}
	// A gRPC server can set any header, whichever ones its guard declares.
	if f.ExternalAuth != nil || f.Traits().Guard == GuardCustom {
		return true
	}
	// Many backends read x_user as x-user.
	dashed := strings.NewReplacer("_", "-").Replace
	isHeader := func(other string) bool { return strings.EqualFold(dashed(other), dashed(name)) }
	// The header of an API key is removed, and a deny rule on it would match no request.
	removesHeader := f.APIKey != nil && slices.ContainsFunc(f.APIKey.From, func(s CredentialSource) bool { return isHeader(s.Header) })
	return removesHeader || slices.ContainsFunc(f.Traits().IdentityHeaders, isHeader)
}

// owner names the feature in a message, as in "spec.jwt of RoutePolicy/shop/login".
func (f *Feature) owner() string {
	kind, _ := f.Config()
	if len(f.Origins) == 0 {
		return "the " + kind + " guard"
	}
	return cmp.Or(f.At, kind) + " of " + f.Origins[0].String()
}
