package routepolicy

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var guardNames = []string{"ipAllow", "ipDeny", "jwt", "oidc", "apiKey", "basicAuth", "externalAuth", "localRateLimit", "globalRateLimit"}

// GuardNames returns the fields of a RoutePolicy's spec that hold guards.
func GuardNames() []string { return slices.Clone(guardNames) }

func (t *translation) guards(spec *v1alpha1.RoutePolicySpec) {
	p := t.policy
	add := func(name string, f ir.Feature) {
		f.Origins, f.At = []ir.Origin{t.object.Ref}, "spec."+name
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: name, Feature: &f})
	}
	if spec.IPAllow != nil {
		add("ipAllow", ir.Feature{Addresses: &ir.AddressRules{Allow: allowList(t, "spec.ipAllow", spec.IPAllow, t.addressRange)}})
	}
	if spec.IPDeny != nil {
		add("ipDeny", ir.Feature{Addresses: &ir.AddressRules{Deny: each(t, "spec.ipDeny", spec.IPDeny, t.addressRange)}})
	}
	if c := spec.JWT; c != nil && t.require("spec.jwt.providers", c.Providers != nil) {
		jwt := &ir.JWT{Providers: alternatives(t, "spec.jwt.providers", c.Providers, t.jwtProvider)}
		add("jwt", ir.Feature{JWT: jwt})
		if names := claimHeaders(c); len(jwt.Providers) < len(c.Providers) && len(names) > 0 {
			// The backend trusts the headers of a provider that was left out, so clients must not be able to set them.
			add("jwt", ir.Feature{ReservedHeaders: &ir.ReservedHeaders{Names: names}})
		}
	}
	if c := spec.OIDC; c != nil {
		add("oidc", ir.Feature{OIDC: t.oidc("spec.oidc", c)})
	}
	if c := spec.APIKey; c != nil {
		add("apiKey", ir.Feature{APIKey: t.apiKey("spec.apiKey", c)})
	}
	if c := spec.BasicAuth; c != nil {
		add("basicAuth", ir.Feature{BasicAuth: t.basicAuth("spec.basicAuth", c)})
	}
	if c := spec.ExternalAuth; c != nil {
		add("externalAuth", ir.Feature{ExternalAuth: t.externalAuth("spec.externalAuth", c)})
	}
	if c := spec.LocalRateLimit; c != nil {
		add("localRateLimit", ir.Feature{LocalRateLimit: t.localRateLimit("spec.localRateLimit", c)})
	}
	if c := spec.GlobalRateLimit; c != nil {
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: "globalRateLimit", Descriptors: t.globalRateLimit("spec.globalRateLimit", c)})
	}
}

// exemptions translates skipGuards and optionalGuards. Without an invalid name, more guards apply.
func (t *translation) exemptions(spec *v1alpha1.RoutePolicySpec) {
	p := t.policy
	guardName := func(path, name string) string { return t.oneOf(path, name, guardNames...) }
	p.Skip = allowList(t, "spec.skipGuards", spec.SkipGuards, guardName)
	names := allowList(t, "spec.optionalGuards", spec.OptionalGuards, guardName)
	for i := range p.Guards {
		p.Guards[i].Optional = slices.Contains(names, p.Guards[i].Name)
	}
}

func (t *translation) addressRange(path, value string) ir.AddressRange {
	prefix, err := netip.ParsePrefix(value)
	if err != nil {
		address, _ := netip.ParseAddr(value)
		prefix = netip.PrefixFrom(address, address.BitLen())
	}
	if !prefix.IsValid() || prefix.Addr().Is4In6() {
		t.invalid(path, fmt.Sprintf("%q is not a valid IP address or CIDR range", value), "use a value such as 192.0.2.0/24 or 2001:db8::1")
	}
	return ir.AddressRange{Prefix: prefix.Masked().Addr().String(), Bits: uint32(prefix.Bits())}
}

// claimHeaders returns the valid header names in claimsToHeaders of all providers.
func claimHeaders(c *v1alpha1.JWT) (names []string) {
	for _, p := range c.Providers {
		for _, h := range p.ClaimsToHeaders {
			if name := strings.ToLower(strings.TrimSpace(h.Header)); emissary.CheckHeaderName(name) == nil {
				names = append(names, name)
			}
		}
	}
	return names
}

func (t *translation) jwtProvider(path string, c v1alpha1.JWTProvider) ir.JWTProvider {
	t.exactlyOne(path, "jwks, jwksSecretRef and remoteJwks", c.JWKS != "", c.JWKSSecretRef != nil, c.RemoteJWKS != nil)
	out := ir.JWTProvider{
		Issuer: c.Issuer, JWKS: c.JWKS,
		Audiences:   allowList(t, path+".audiences", c.Audiences, t.text),
		CacheMillis: valueOr(t.millis(path+".cacheDuration", c.CacheDuration, time.Second), 0),
		From:        each(t, path+".from", c.From, t.credentialSource),
		RequiredClaims: each(t, path+".requiredClaims", c.RequiredClaims, func(path string, c v1alpha1.RequiredClaim) ir.RequiredClaim {
			return ir.RequiredClaim{Name: t.text(path+".name", c.Name), Values: allowList(t, path+".values", c.Values, t.text)}
		}),
		ClaimsToHeaders: each(t, path+".claimsToHeaders", c.ClaimsToHeaders, func(path string, c v1alpha1.ClaimHeader) ir.ClaimHeader {
			return ir.ClaimHeader{Claim: t.text(path+".claim", c.Claim), Header: t.header(path+".header", c.Header)}
		}),
	}
	if err := feature.CheckPublicKeys(&ir.JWT{Providers: []ir.JWTProvider{out}}); err != nil {
		t.invalid(path+".jwks", err.Error(), "")
	}
	if c.JWKSSecretRef != nil {
		out.JWKSSecret = new(t.secret(path+".jwksSecretRef", *c.JWKSSecretRef, v1alpha1.KeyJWKS))
	}
	if c.RemoteJWKS != nil {
		out.RemoteJWKS = new(t.server(path+".remoteJwks", c.RemoteJWKS, false))
	}
	return out
}

func (t *translation) credentialSource(path string, c v1alpha1.CredentialSource) ir.CredentialSource {
	t.exactlyOne(path, "header, query and cookie", c.Header != "", c.Query != "", c.Cookie != "")
	if c.Prefix != "" && c.Header == "" {
		t.invalid(path+".prefix", "only a header can have a prefix", "remove the field")
	}
	return ir.CredentialSource{
		Header: optional(t.header, path+".header", c.Header), Prefix: optional(t.text, path+".prefix", c.Prefix),
		Query: optional(t.text, path+".query", c.Query), Cookie: optional(t.token, path+".cookie", c.Cookie),
	}
}

func (t *translation) oidc(path string, c *v1alpha1.OIDC) *ir.OIDC {
	return &ir.OIDC{
		AuthorizationURL:   t.absoluteURL(path+".authorizationUrl", c.AuthorizationURL),
		Token:              t.server(path+".token", &c.Token, false),
		EndSessionURL:      optional(t.absoluteURL, path+".endSessionUrl", c.EndSessionURL),
		ClientID:           t.text(path+".clientId", c.ClientID),
		ClientSecret:       t.secret(path+".clientSecretRef", c.ClientSecretRef, v1alpha1.KeyClientSecret),
		Scopes:             each(t, path+".scopes", c.Scopes, t.text),
		RedirectPath:       optional(t.urlPath, path+".redirectPath", c.RedirectPath),
		LogoutPath:         optional(t.urlPath, path+".logoutPath", c.LogoutPath),
		ForwardAccessToken: c.ForwardAccessToken,
	}
}

func (t *translation) apiKey(path string, c *v1alpha1.APIKey) *ir.APIKey {
	for i, from := range c.From {
		if from.Prefix != "" {
			t.invalid(index(path+".from", i)+".prefix", "only a JWT can have a prefix", "remove the field")
		}
	}
	return &ir.APIKey{
		Keys:         t.secret(path+".secretRef", c.SecretRef, v1alpha1.KeyAPIKeys),
		From:         each(t, path+".from", c.From, t.credentialSource),
		ClientHeader: optional(t.header, path+".clientHeader", c.ClientHeader),
	}
}

func (t *translation) basicAuth(path string, c *v1alpha1.BasicAuth) *ir.BasicAuth {
	return &ir.BasicAuth{
		Users:      t.secret(path+".secretRef", c.SecretRef, v1alpha1.KeyHtpasswd),
		Realm:      optional(t.text, path+".realm", c.Realm),
		UserHeader: optional(t.header, path+".userHeader", c.UserHeader),
	}
}

// maxAuthBody bounds the memory that one request can take in the shared Envoy.
const maxAuthBody = 1 << 20

func (t *translation) externalAuth(path string, c *v1alpha1.ExternalAuth) *ir.ExternalAuth {
	t.exactlyOne(path, "http and grpc", c.HTTP != nil, c.GRPC != nil)
	out := &ir.ExternalAuth{
		RequestHeaders:  each(t, path+".requestHeaders", c.RequestHeaders, t.header),
		ResponseHeaders: each(t, path+".responseHeaders", c.ResponseHeaders, t.header),
		FailOpen:        c.FailOpen,
	}
	if c.HTTP != nil {
		out.Service = t.server(path+".http", c.HTTP, false)
	} else if c.GRPC != nil {
		out.Service = t.server(path+".grpc", c.GRPC, true)
	}
	if n := t.number(path+".maxBodyBytes", c.MaxBodyBytes, 1, maxAuthBody); n != nil {
		out.Body = &ir.ExtAuthzBody{MaxBytes: *n}
	}
	return out
}

var units = map[string]time.Duration{"Second": time.Second, "Minute": time.Minute, "Hour": time.Hour}

func (t *translation) localRateLimit(path string, c *v1alpha1.LocalRateLimit) *ir.LocalRateLimit {
	return &ir.LocalRateLimit{
		Requests:         *t.number(path+".requests", &c.Requests, 1, maxCount),
		IntervalMillis:   units[t.oneOf(path+".unit", c.Unit, "Second", "Minute", "Hour")].Milliseconds(),
		Burst:            valueOr(t.number(path+".burst", c.Burst, 1, maxCount), 0),
		PerClientAddress: c.PerClientAddress,
		PerHeader:        optional(t.header, path+".perHeader", c.PerHeader),
	}
}

func (t *translation) globalRateLimit(path string, c *v1alpha1.GlobalRateLimit) []ir.RateLimitDescriptor {
	if !slices.ContainsFunc(t.emissary.Frame(t.object, t.view).Chain.Filters, func(f *ir.Filter) bool { return f.Name == ir.FilterRateLimit }) {
		t.report(snapshot.Error, codeUnresolved, path, "there is no usable RateLimitService", "create a RateLimitService, or use localRateLimit")
	}
	t.require(path+".descriptors", c.Descriptors != nil)
	return each(t, path+".descriptors", c.Descriptors, func(path string, d v1alpha1.Descriptor) ir.RateLimitDescriptor {
		t.require(path+".entries", d.Entries != nil)
		return ir.RateLimitDescriptor{Actions: each(t, path+".entries", d.Entries, t.descriptorEntry)}
	})
}

func (t *translation) descriptorEntry(path string, e v1alpha1.DescriptorEntry) ir.RateLimitAction {
	t.exactlyOne(path, "value, header and clientAddress", e.Value != "", e.Header != "", e.ClientAddress)
	switch {
	case e.Header != "":
		return ir.RateLimitAction{Kind: ir.RateLimitHeader, Key: t.text(path+".key", e.Key), Header: t.header(path+".header", e.Header)}
	case e.Value != "":
		return ir.RateLimitAction{Kind: ir.RateLimitGeneric, Key: e.Key, Value: e.Value}
	case e.ClientAddress && e.Key != "":
		t.invalid(path+".key", `the key of the client address is always "remote_address"`, "remove the field")
	}
	return ir.RateLimitAction{Kind: ir.RateLimitRemoteAddress}
}
