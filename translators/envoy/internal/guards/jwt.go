package guards

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateJWT) }

// jwtMetadata is the namespace in which Envoy stores verified claims.
const jwtMetadata = "envoy.filters.http.jwt_authn"

// JWTStatPrefix is part of the names of Envoy's JWT counters. All guards share it, because Envoy keeps the counters of a deleted guard.
const JWTStatPrefix = "jwt"

// jwtGuardID identifies the providers of a guard in the name of its filter.
func jwtGuardID(c *ir.JWT) string {
	var ids []string
	for _, p := range c.Providers {
		ids = append(ids, providerID(p))
	}
	return "jwt_" + ShortHash(ids)
}

// providerID is equal for providers that verify the same tokens in the same way. Claims are checked afterwards.
func providerID(p ir.JWTProvider) string {
	p.RequiredClaims = nil
	return ShortHash(p)
}

// providerName also separates the owners of remote keys, because mergeJWT joins providers by name.
func (b *featureBuilder) providerName(p ir.JWTProvider) string {
	if fetchesKeys(p) {
		return ShortHash(providerID(p), b.keyOwner)
	}
	return providerID(p)
}

func fetchesKeys(p ir.JWTProvider) bool { return p.RemoteJWKS != nil || p.Discovery != nil }

// withDiscoveredKeys gives a provider the source of keys that its Discovery has found.
func withDiscoveredKeys(p ir.JWTProvider) ir.JWTProvider {
	switch d := p.Discovery; {
	case d == nil:
	case d.URLs[ir.DiscoveredJWKS] == "":
		p.JWKS = credentials.NoKeys
	default:
		p.RemoteJWKS = new(d.Issuer)
		p.RemoteJWKS.URL = d.URLs[ir.DiscoveredJWKS]
	}
	return p
}

func translateJWT(b *featureBuilder, c *ir.JWT) {
	if len(c.Providers) == 0 {
		b.invalid("providers", "at least one provider is required")
		return
	}
	if claims := requireJWT(b, c, jwtGuardID(c)); slices.ContainsFunc(c.Providers, hasRequiredClaims) {
		b.requireClaims(claims...)
	}
}

func hasRequiredClaims(p ir.JWTProvider) bool { return len(p.RequiredClaims) > 0 }

// requireJWT requires a token of any provider. For each provider, it returns the condition that its token has the required claims.
// For an optional token, a last condition matches the requests without one.
func requireJWT(b *featureBuilder, c *ir.JWT, guardID string) (claims []*configv3.Principal) {
	m := &jwtv3.JwtAuthentication{Providers: map[string]*jwtv3.JwtProvider{}, StatPrefix: JWTStatPrefix}
	var names []string
	for _, p := range c.Providers {
		name := b.providerName(p)
		if m.Providers[name] == nil {
			m.Providers[name], names = jwtProvider(b, &p, name), append(names, name)
		}
		conditions := []*configv3.Principal{build.HasMetadata(jwtMetadata, []string{name}, build.AnyValue)}
		for _, claim := range p.RequiredClaims {
			b.claimValues += len(claim.Values)
			conditions = append(conditions, hasClaim(name, claim.Name, claimMatcher(claim.Values, nil)))
		}
		claims = append(claims, build.AllOf(conditions))
		accepted := build.AllOf(conditions)
		if len(c.Providers) == 1 && b.claimValues > maxInlineClaims {
			// The guard itself rejects its only token without these claims, so the rules that read the token need not repeat the list.
			accepted = conditions[0]
		}
		b.tokens = append(b.tokens, verifiedToken{provider: name, accepted: accepted, headers: p.ClaimsToHeaders})
	}
	// Envoy stops at the first provider that verifies a token. If the token lacks that one's claims, a later one may accept it.
	var choices []*jwtv3.JwtRequirement
	for i, name := range names {
		choice := []*jwtv3.JwtRequirement{requiresProvider(name)}
		if slices.ContainsFunc(c.Providers, func(p ir.JWTProvider) bool { return hasRequiredClaims(p) && b.providerName(p) == name }) {
			choice = append(choice, optionalProviders(m, name, names[i+1:])...)
		}
		choices = append(choices, requiresAll(choice))
	}
	requirement := requiresAny(choices...)
	if c.Optional {
		requirement = orMissing(requirement)
		claims = append(claims, withoutToken(names))
	}
	m.Rules = jwtRules(requirement)
	b.add(orderJWT, m).identify(ShortHash(guardID+b.skip.id, m.Rules, b.confidential), b.confidential)
	return claims
}

// orMissing also accepts a request that has no token in the locations of the requirement's providers.
func orMissing(requirement *jwtv3.JwtRequirement) *jwtv3.JwtRequirement {
	return requiresAny(requirement, &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_AllowMissing{AllowMissing: &emptypb.Empty{}}})
}

// withoutToken is the condition that none of the providers has verified a token.
func withoutToken(providers []string) *configv3.Principal {
	var verified []*configv3.Principal
	for _, name := range providers {
		verified = append(verified, build.HasMetadata(jwtMetadata, []string{name}, build.AnyValue))
	}
	return build.Not(build.AnyOf(verified))
}

// withoutImplied removes the requirements that repeat another, or are its optional form. Envoy would copy their claims to
// headers a second time.
func withoutImplied(all []*jwtv3.JwtRequirement) (kept []*jwtv3.JwtRequirement) {
	for _, r := range all {
		isRepeated := slices.ContainsFunc(kept, func(other *jwtv3.JwtRequirement) bool { return proto.Equal(r, other) })
		isOptionalForm := slices.ContainsFunc(all, func(other *jwtv3.JwtRequirement) bool { return proto.Equal(r, orMissing(other)) })
		if !isRepeated && !isOptionalForm {
			kept = append(kept, r)
		}
	}
	return kept
}

// optionalProviders returns requirements that try the later providers whose tokens the first can verify too, and never fail.
func optionalProviders(m *jwtv3.JwtAuthentication, first string, later []string) (list []*jwtv3.JwtRequirement) {
	issuer, taken := m.Providers[first].Issuer, m.Providers[first].ClaimToHeaders
	for _, name := range later {
		p := m.Providers[name]
		if p.Issuer != issuer && p.Issuer != "" && issuer != "" {
			continue
		}
		// A copy of the provider leaves out the headers that an earlier one sets, since Envoy would add a second value.
		isTaken := func(h *jwtv3.JwtClaimToHeader) bool {
			return slices.ContainsFunc(taken, func(t *jwtv3.JwtClaimToHeader) bool { return strings.EqualFold(t.HeaderName, h.HeaderName) })
		}
		if slices.ContainsFunc(p.ClaimToHeaders, isTaken) {
			p, name = proto.CloneOf(p), name+"-after-"+first
			p.ClaimToHeaders, m.Providers[name] = slices.DeleteFunc(p.ClaimToHeaders, isTaken), p
		}
		taken = slices.Concat(taken, p.ClaimToHeaders)
		list = append(list, requiresAny(requiresProvider(name), &jwtv3.JwtRequirement{}))
	}
	return list
}

func requiresProvider(name string) *jwtv3.JwtRequirement {
	return &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_ProviderName{ProviderName: name}}
}

func requiresAny(list ...*jwtv3.JwtRequirement) *jwtv3.JwtRequirement {
	if len(list) == 1 {
		return list[0]
	}
	return &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_RequiresAny{RequiresAny: &jwtv3.JwtRequirementOrList{Requirements: list}}}
}

func requiresAll(list []*jwtv3.JwtRequirement) *jwtv3.JwtRequirement {
	if len(list) == 1 {
		return list[0]
	}
	return &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_RequiresAll{RequiresAll: &jwtv3.JwtRequirementAndList{Requirements: list}}}
}

func jwtRules(requirement *jwtv3.JwtRequirement) []*jwtv3.RequirementRule {
	return []*jwtv3.RequirementRule{{
		Match:           &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{}},
		RequirementType: &jwtv3.RequirementRule_Requires{Requires: requirement},
	}}
}

// mergeJWT returns one filter for the JWT guards of a route.
func mergeJWT(filters []*featureFilter) *featureFilter {
	m, out := &jwtv3.JwtAuthentication{Providers: map[string]*jwtv3.JwtProvider{}}, &featureFilter{order: orderJWT}
	var names []string
	var requirements []*jwtv3.JwtRequirement
	confidential := false
	for _, x := range filters {
		if slices.Contains(names, x.name) {
			continue
		}
		one := x.message.(*jwtv3.JwtAuthentication)
		maps.Copy(m.Providers, one.Providers)
		names, requirements = append(names, x.name), append(requirements, one.Rules[0].GetRequires())
		out.origins = checks.SortOrigins(out.origins, x.origins)
		confidential = confidential || x.secret != nil
	}
	if len(names) == 1 {
		return filters[0]
	}
	m.StatPrefix, m.Rules = JWTStatPrefix, jwtRules(requiresAll(withoutImplied(requirements)))
	out.config = build.Pack(m)
	out.identify(ShortHash(names), confidential)
	out.withhold()
	return out
}

func jwtProvider(b *featureBuilder, p *ir.JWTProvider, name string) *jwtv3.JwtProvider {
	m := &jwtv3.JwtProvider{
		Issuer: p.Issuer, Audiences: p.Audiences, PayloadInMetadata: name,
		Forward:                    true, // another guard of the route may need the token
		NormalizePayloadInMetadata: &jwtv3.JwtProvider_NormalizePayload{SpaceDelimitedClaims: []string{"scope", "scp"}},
	}
	p = new(withDiscoveredKeys(*p))
	switch inline, secret, remote := p.JWKS != "", p.JWKSSecret != nil, p.RemoteJWKS != nil; {
	case inline && !secret && !remote:
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: build.DataSource([]byte(p.JWKS), "")}
	case secret && !inline && !remote:
		keys := b.secretValue(*p.JWKSSecret)
		if !json.Valid(keys) {
			b.invalidSecret(*p.JWKSSecret, "key %q must be a JSON Web Key Set", p.JWKSSecret.Key)
		}
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: build.DataSource(keys, "")}
	case remote && !inline && !secret:
		// Envoy fetches the keys on demand until inlineKeys replaces this source.
		keys := &jwtv3.RemoteJwks{HttpUri: serviceURI(p.RemoteJWKS)}
		if p.CacheMillis != 0 {
			keys.CacheDuration = build.Millis(p.CacheMillis)
		}
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_RemoteJwks{RemoteJwks: keys}
		b.RemoteProviders = append(b.RemoteProviders, m)
	default:
		b.invalid("providers", "exactly one source of keys is required")
	}
	if len(p.From) == 0 {
		m.FromHeaders = tokenHeaders("authorization", bearerPrefix)
	}
	for _, s := range p.From {
		switch b.checkSource(s); {
		case s.Header != "":
			m.FromHeaders = append(m.FromHeaders, tokenHeaders(s.Header, s.Prefix)...)
		case s.Query != "":
			m.FromParams = append(m.FromParams, s.Query)
		default:
			m.FromCookies = append(m.FromCookies, s.Cookie)
		}
	}
	for _, h := range p.ClaimsToHeaders {
		header := &jwtv3.JwtClaimToHeader{HeaderName: h.Header}
		for _, key := range ir.ClaimPath(h.Claim) {
			header.ClaimPath = append(header.ClaimPath, &jwtv3.JwtClaimToHeader_PathSegment{Key: key})
		}
		m.ClaimToHeaders = append(m.ClaimToHeaders, header)
		switch name := strings.ToLower(h.Header); {
		case b.Older && hasDottedKey(header):
			b.UncopiedHeaders = append(b.UncopiedHeaders, name)
		case !carriesCredentials(name):
			b.claimHeaders = append(b.claimHeaders, name)
		}
	}
	return m
}

const bearerPrefix = "Bearer "

// tokenHeaders returns the locations of a token in a header. The name of an authentication scheme is case-insensitive (RFC 9110,
// section 11.1), but Envoy compares a prefix exactly.
func tokenHeaders(name, prefix string) (list []*jwtv3.JwtHeader) {
	prefixes := []string{prefix}
	if prefix == bearerPrefix {
		prefixes = append(prefixes, strings.ToLower(prefix), strings.ToUpper(prefix))
	}
	for _, p := range prefixes {
		list = append(list, &jwtv3.JwtHeader{Name: name, ValuePrefix: p})
	}
	return list
}

// hasDottedKey reports whether an Envoy before 1.40 cannot copy a claim, because it splits the claim's name at every dot.
func hasDottedKey(h *jwtv3.JwtClaimToHeader) bool {
	return slices.ContainsFunc(h.ClaimPath, func(s *jwtv3.JwtClaimToHeader_PathSegment) bool { return strings.Contains(s.Key, ".") })
}

// hasClaim is a condition on a claim of the token that the provider has verified.
func hasClaim(provider, name string, value *matcherv3.ValueMatcher) *configv3.Principal {
	return build.HasMetadata(jwtMetadata, append([]string{provider}, ir.ClaimPath(name)...), value)
}

// claimMatcher matches a string, boolean or integer that equals one of the values, a string with one of the suffixes, and a list
// that contains such a value.
func claimMatcher(values, suffixes []string) *matcherv3.ValueMatcher {
	if len(values)+len(suffixes) == 0 {
		return build.AnyValue
	}
	either := &matcherv3.OrMatcher{}
	add := func(m *matcherv3.ValueMatcher) {
		inList := &matcherv3.ListMatcher{MatchPattern: &matcherv3.ListMatcher_OneOf{OneOf: m}}
		either.ValueMatchers = append(either.ValueMatchers, m, &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_ListMatch{ListMatch: inList}})
	}
	for _, suffix := range suffixes {
		add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: endingWith(suffix)}})
	}
	for _, v := range values {
		add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: build.Exactly(v)}})
		if v == "true" || v == "false" {
			add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_BoolMatch{BoolMatch: v == "true"}})
		} else if n, err := strconv.ParseInt(v, 10, 53); err == nil { // larger integers are not exact in JSON
			number := &matcherv3.DoubleMatcher{MatchPattern: &matcherv3.DoubleMatcher_Exact{Exact: float64(n)}}
			add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_DoubleMatch{DoubleMatch: number}})
		}
	}
	return &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_OrMatch{OrMatch: either}}
}
