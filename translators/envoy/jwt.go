package envoy

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateJWT) }

// jwtMetadata is the namespace in which Envoy stores verified claims.
const jwtMetadata = "envoy.filters.http.jwt_authn"

// JWTStatPrefix returns the part of the names of Envoy's statistics that identifies a JWT guard.
func JWTStatPrefix(c *ir.JWT) string { return "jwt_" + shortHash(c) }

func translateJWT(b *featureBuilder, c *ir.JWT) {
	if len(c.Providers) == 0 {
		b.invalid("providers", "at least one provider is required")
		return
	}
	claims := requireJWT(b, c, JWTStatPrefix(c))
	if slices.ContainsFunc(c.Providers, func(p ir.JWTProvider) bool { return len(p.RequiredClaims) > 0 }) {
		b.add(orderCredentials, allowOnly(claims...))
	}
}

// requireJWT requires a token of any provider. For each provider, it returns the condition that its token has the required claims.
func requireJWT(b *featureBuilder, c *ir.JWT, statPrefix string) (claims []*configv3.Principal) {
	m := &jwtv3.JwtAuthentication{Providers: map[string]*jwtv3.JwtProvider{}, StatPrefix: statPrefix}
	var requirements []*jwtv3.JwtRequirement
	for i := range c.Providers {
		p, name := &c.Providers[i], b.id+"-"+strconv.Itoa(i)
		m.Providers[name] = jwtProvider(b, p, name)
		requirements = append(requirements, &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_ProviderName{ProviderName: name}})
		conditions := []*configv3.Principal{hasMetadata(jwtMetadata, []string{name}, anyValue)}
		for _, claim := range p.RequiredClaims {
			conditions = append(conditions, hasMetadata(jwtMetadata, append([]string{name}, claimPath(claim.Name)...), claimMatcher(claim.Values)))
		}
		claims = append(claims, allOf(conditions))
	}
	requirement := requirements[0]
	if len(requirements) > 1 {
		requirement = &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_RequiresAny{RequiresAny: &jwtv3.JwtRequirementOrList{Requirements: requirements}}}
	}
	m.Rules = []*jwtv3.RequirementRule{{
		Match:           &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{}},
		RequirementType: &jwtv3.RequirementRule_Requires{Requires: requirement},
	}}
	b.add(orderCredentials, m)
	return claims
}

func jwtProvider(b *featureBuilder, p *ir.JWTProvider, name string) *jwtv3.JwtProvider {
	m := &jwtv3.JwtProvider{
		Issuer: p.Issuer, Audiences: p.Audiences, PayloadInMetadata: name,
		Forward:                    true, // another guard of the route may need the token
		NormalizePayloadInMetadata: &jwtv3.JwtProvider_NormalizePayload{SpaceDelimitedClaims: []string{"scope", "scp"}},
	}
	switch inline, secret, remote := p.JWKS != "", p.JWKSSecret != nil, p.RemoteJWKS != nil; {
	case inline && !secret && !remote:
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: source([]byte(p.JWKS), "")}
	case secret && !inline && !remote:
		keys := b.secretValue(*p.JWKSSecret)
		if !json.Valid(keys) {
			b.invalidSecret(*p.JWKSSecret, "key %q must be a JSON Web Key Set", p.JWKSSecret.Key)
		}
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: source(keys, "")}
	case remote && !inline && !secret:
		// Keys are fetched on demand, so that an unreachable server cannot delay the route configuration.
		keys := &jwtv3.RemoteJwks{HttpUri: serviceURI(p.RemoteJWKS)}
		if p.CacheMillis != 0 {
			keys.CacheDuration = millis(p.CacheMillis)
		}
		m.JwksSourceSpecifier = &jwtv3.JwtProvider_RemoteJwks{RemoteJwks: keys}
	default:
		b.invalid("providers", "exactly one source of keys is required")
	}
	if len(p.From) == 0 {
		m.FromHeaders = []*jwtv3.JwtHeader{{Name: "authorization", ValuePrefix: "Bearer "}}
	}
	for _, s := range p.From {
		switch b.checkSource(s); {
		case s.Header != "":
			m.FromHeaders = append(m.FromHeaders, &jwtv3.JwtHeader{Name: s.Header, ValuePrefix: s.Prefix})
		case s.Query != "":
			m.FromParams = append(m.FromParams, s.Query)
		default:
			m.FromCookies = append(m.FromCookies, s.Cookie)
		}
	}
	for _, h := range p.ClaimsToHeaders {
		header := &jwtv3.JwtClaimToHeader{HeaderName: h.Header}
		for _, key := range claimPath(h.Claim) {
			header.ClaimPath = append(header.ClaimPath, &jwtv3.JwtClaimToHeader_PathSegment{Key: key})
		}
		m.ClaimToHeaders = append(m.ClaimToHeaders, header)
	}
	return m
}

// claimPath splits the name of a nested claim. A URI such as "https://example.com/roles" is a single name.
func claimPath(name string) []string {
	if strings.Contains(name, ":") {
		return []string{name}
	}
	return strings.Split(name, ".")
}

// claimMatcher matches a string, boolean or integer that equals one of the values, and a list that contains one.
func claimMatcher(values []string) *matcherv3.ValueMatcher {
	if len(values) == 0 {
		return anyValue
	}
	either := &matcherv3.OrMatcher{}
	add := func(m *matcherv3.ValueMatcher) {
		inList := &matcherv3.ListMatcher{MatchPattern: &matcherv3.ListMatcher_OneOf{OneOf: m}}
		either.ValueMatchers = append(either.ValueMatchers, m, &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_ListMatch{ListMatch: inList}})
	}
	for _, v := range values {
		add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: exactly(v)}})
		if v == "true" || v == "false" {
			add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_BoolMatch{BoolMatch: v == "true"}})
		} else if n, err := strconv.ParseInt(v, 10, 53); err == nil { // larger integers are not exact in JSON
			number := &matcherv3.DoubleMatcher{MatchPattern: &matcherv3.DoubleMatcher_Exact{Exact: float64(n)}}
			add(&matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_DoubleMatch{DoubleMatch: number}})
		}
	}
	return &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_OrMatch{OrMatch: either}}
}
