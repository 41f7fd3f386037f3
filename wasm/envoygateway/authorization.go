package main

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// rule is an authorization rule. In Envoy Gateway, the first rule that matches decides. In a RoutePolicy, a denial always wins.
type rule struct {
	field           *sdk.Field
	allows          bool
	addresses       []netip.Prefix
	claims, headers []object
	scopes          []string
}

func (r rule) needsIdentity() bool { return len(r.claims)+len(r.headers)+len(r.scopes) > 0 }

// authorization returns the guards for the rules, by name.
func (t *translation) authorization(f *sdk.Field) object {
	allowsByDefault := t.oneOf(f.At("defaultAction"), "Deny", "Allow") == "Allow"
	var rules []rule
	for _, r := range f.At("rules").List() {
		rules = append(rules, t.rule(r))
	}
	// A last rule with the default action changes nothing.
	for len(rules) > 0 && rules[len(rules)-1].allows == allowsByDefault {
		rules = rules[:len(rules)-1]
	}
	if !slices.ContainsFunc(rules, rule.needsIdentity) {
		return ipLists(rules, allowsByDefault)
	}
	var allow, deny []object
	for _, r := range rules {
		if r.allows {
			allow = append(allow, r.alternatives()...)
			continue
		}
		if len(allow) > 0 {
			t.unsupported(r.field, "a Deny rule follows an Allow rule, and the rules read claims or headers", "list the Deny rules first")
		}
		deny = append(deny, r.alternatives()...)
	}
	return object{"authorization": compact(object{"allow": allow, "deny": deny})}
}

// impliedStreamRules returns the guards for the TCP, TLS and UDP listeners of a targeted Gateway.
func (t *translation) impliedStreamRules() object {
	f := t.spec.At("authorization")
	guards := t.authorization(f)
	if guards["authorization"] == nil {
		return guards
	}
	t.warn(f, "the rules need HTTP, so the TCP, TLS and UDP listeners reject all clients", "give those listeners a SecurityPolicy with only clientCIDRs")
	return object{"ipDeny": everyAddress}
}

func (t *translation) rule(f *sdk.Field) rule {
	markRead(f.At("name"))
	t.required(f.At("action"))
	principal := f.At("principal")
	r := rule{field: f, allows: t.oneOf(f.At("action"), "Deny", "Allow") == "Allow"}
	for _, cidr := range principal.At("clientCIDRs").List() {
		prefix, err := netip.ParsePrefix(cidr.Text())
		if err != nil {
			t.unsupported(cidr, cidr.JSON()+" is not a valid CIDR range", "use a value such as 192.0.2.0/24")
			continue
		}
		r.addresses = append(r.addresses, prefix.Masked())
	}
	for _, h := range principal.At("headers").List() {
		name := t.required(h.At("name"))
		if !t.isIdentityHeader(name) {
			t.unsupported(h, "no guard sets the header "+name+", and a rule cannot read a header that the client sends",
				"match the header in the HTTPRoute, or set it with claimToHeaders, headersToBackend or forwardUsernameHeader")
		}
		r.headers = append(r.headers, object{"name": name, "values": literals(h.At("values"))})
	}
	if jwt := principal.At("jwt"); jwt.IsSet() {
		r.scopes = literals(jwt.At("scopes"))
		r.claims = t.claims(jwt)
		t.reportInexactClaims(r, jwt)
	}
	operation, cel, locations := f.At("operation"), f.At("cel"), principal.At("clientIPGeoLocations")
	hasCondition := len(r.addresses) > 0 || r.needsIdentity() || operation.IsSet() || cel.IsSet() || locations.IsSet()
	if !hasCondition {
		t.reportUnread(principal)
		t.unsupported(principal, "the rule has no usable condition", "set clientCIDRs, jwt or headers")
	}
	return r
}

// maxDeniedScopes bounds the alternatives of a Deny rule, which double with each scope.
const maxDeniedScopes = 4

func (t *translation) reportInexactClaims(r rule, jwt *sdk.Field) {
	switch {
	case r.allows && len(jwt.At("claims").List()) > 0:
		t.inform(t.spec.At("authorization"), "a claim matches as a string, list, boolean or integer, and in Envoy Gateway only as its valueType",
			"check that the tokens have each claim in that type, because an Allow rule that never matched can match now")
	case !r.allows && len(r.scopes) > maxDeniedScopes:
		t.unsupported(jwt.At("scopes"), fmt.Sprintf("a Deny rule can have at most %d scopes", maxDeniedScopes),
			"list fewer scopes; to deny each of them, write one rule for each")
	}
}

// isIdentityHeader reports whether a guard of the policy, or one that the targets keep inheriting, sets the header.
func (t *translation) isIdentityHeader(name string) bool {
	names := identityHeaders(t.spec)
	for _, parent := range t.parents {
		if t.merges && parent != nil {
			names = append(names, identityHeaders(parent.spec)...)
		}
	}
	return slices.ContainsFunc(names, func(set string) bool { return strings.EqualFold(set, name) })
}

func identityHeaders(spec *sdk.Field) []string {
	names := append(texts(spec.At("extAuth", "http", "headersToBackend")), spec.At("basicAuth", "forwardUsernameHeader").Text())
	for _, provider := range spec.At("jwt", "providers").List() {
		for _, c := range provider.At("claimToHeaders").List() {
			names = append(names, c.At("header").Text())
		}
	}
	return names
}

func (t *translation) claims(jwt *sdk.Field) (conditions []object) {
	for _, c := range jwt.At("claims").List() {
		t.oneOf(c.At("valueType"), "String", "StringArray") // A RoutePolicy matches both.
		name := t.required(c.At("name"))
		if strings.ContainsAny(name, `:\`) && strings.Contains(name, ".") {
			t.unsupported(c.At("name"), "Envoy Gateway splits this name at each dot, and Chancery does not",
				"give each route a RoutePolicy with the claim in authorization")
		}
		conditions = append(conditions, object{"name": literal(name), "values": literals(c.At("values"))})
	}
	if len(conditions)+len(jwt.At("scopes").List()) == 0 {
		t.unsupported(jwt, "the condition has no claims and no scopes", "set one of the two lists")
	}
	if issuer := t.distinguishingIssuer(jwt.At("provider")); issuer != "" {
		conditions = append(conditions, object{"name": "iss", "values": []string{literal(issuer)}})
	}
	return conditions
}

// distinguishingIssuer returns the issuer that only the tokens of the named provider have, because the rules of a RoutePolicy read
// the tokens of all providers. It returns "" if there is no other provider.
func (t *translation) distinguishingIssuer(name *sdk.Field) string {
	providers := t.spec.At("jwt", "providers").List()
	i := slices.IndexFunc(providers, func(p *sdk.Field) bool { return p.At("name").Text() == name.Text() })
	if i < 0 {
		t.unsupported(name, fmt.Sprintf("there is no JWT provider %q", name.Text()), "use a name from spec.jwt.providers")
		return ""
	}
	if len(providers) == 1 {
		return ""
	}
	issuer := providers[i].At("issuer").Text()
	acceptsIssuer := func(p *sdk.Field) bool { return cmp.Or(p.At("issuer").Text(), issuer) == issuer }
	others := slices.Delete(providers, i, i+1)
	if issuer == "" || slices.ContainsFunc(others, acceptsIssuer) {
		t.unsupported(name, "Chancery distinguishes providers only by their issuers", "give each provider a different issuer, or combine the providers")
	}
	return issuer
}

// alternatives returns the rules of a RoutePolicy that together match the same requests.
func (r rule) alternatives() (rules []object) {
	for _, scopes := range r.scopeConditions() {
		rules = append(rules, compact(object{"addresses": formatRanges(r.addresses), "claims": slices.Concat(r.claims, scopes), "headers": r.headers}))
	}
	return rules
}

// scopeConditions returns the ways in which a token can have the scopes. Envoy Gateway finds each scope in either of two claims.
// Issuers use only one of them, so an Allow rule omits the mixed ways, which is stricter.
func (r rule) scopeConditions() [][]object {
	canMix := !r.allows && len(r.scopes) <= maxDeniedScopes
	ways := [][]object{nil}
	for _, scope := range r.scopes {
		var longer [][]object
		for _, way := range ways {
			for _, claim := range []string{"scope", "scp"} {
				if canMix || len(way) == 0 || way[0]["name"] == claim {
					longer = append(longer, append(slices.Clip(way), object{"name": claim, "values": []string{scope}}))
				}
			}
		}
		ways = longer
	}
	return ways
}
