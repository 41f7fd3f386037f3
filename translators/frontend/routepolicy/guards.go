package routepolicy

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// guard declares one guard of a spec.
type guard struct {
	name      string
	isSet     bool
	translate func(path string)
}

func (t *translation) guardsOf(s *v1alpha1.RoutePolicySpec) []guard {
	return []guard{
		{"ipAllow", t.hasAllowList(s), func(path string) { t.ipAllow(path, s) }},
		{"ipDeny", s.IPDeny != nil, func(path string) {
			t.addGuard(path, ir.Feature{Addresses: &ir.AddressRules{Deny: policyfield.Each(t.Checker, path, s.IPDeny, t.addressRange)}})
		}},
		{"restrictedPaths", s.RestrictedPaths != nil, func(path string) { t.restrictedPaths(path, s.RestrictedPaths) }},
		{"jwt", s.JWT != nil, func(path string) { t.jwt(path, s) }},
		{"oidc", s.OIDC != nil, func(path string) { t.oidc(path, s.OIDC) }},
		{"apiKey", s.APIKey != nil, func(path string) { t.addGuard(path, ir.Feature{APIKey: t.apiKey(path, s.APIKey)}) }},
		{"basicAuth", s.BasicAuth != nil, func(path string) { t.addGuard(path, ir.Feature{BasicAuth: t.basicAuth(path, s.BasicAuth)}) }},
		{"externalAuth", s.ExternalAuth != nil, func(path string) {
			t.addGuard(path, ir.Feature{ExternalAuth: t.externalAuth(path, s.ExternalAuth)})
		}},
		{"authorization", s.Authorization != nil, func(path string) {
			t.addGuard(path, ir.Feature{Authorization: t.authorization(path, s.Authorization)})
		}},
		{"localRateLimit", s.LocalRateLimit != nil, func(path string) {
			t.addGuard(path, ir.Feature{LocalRateLimit: t.localRateLimit(path, s.LocalRateLimit)})
		}},
		{"globalRateLimit", s.GlobalRateLimit != nil, func(path string) {
			t.policy.Guards = append(t.policy.Guards, ir.PolicyGuard{Name: guardName(path), Descriptors: t.globalRateLimit(path, s.GlobalRateLimit)})
		}},
	}
}

// GuardNames returns the fields of a RoutePolicy's spec that hold guards.
func GuardNames() []string { return v1alpha1.FieldNames(v1alpha1.ClassGuard) }

// guards translates each guard, and marks those with an error. It returns false if the policy must close even its exempt routes.
func (t *translation) guards(spec *v1alpha1.RoutePolicySpec) (servesExempt bool) {
	servesExempt = true
	for _, g := range t.guardsOf(spec) {
		firstGuard, firstDiagnostic := len(t.policy.Guards), len(t.out.Diagnostics)
		translate := func() {
			g.translate("spec." + g.name)
			t.requireClientAddress(t.policy.Guards[firstGuard:])
		}
		if !g.isSet || t.dispensable(translate) {
			continue
		}
		added := t.policy.Guards[firstGuard:]
		for i := range added {
			added[i].Unusable = true
		}
		// An exempt route removes the guard's identity headers. An invalid login may name the wrong ones.
		mayBeLogin := len(added) == 0 || added[0].Feature.Traits().Guard == ir.GuardAuthentication
		hasKnownHeaders := !mayBeLogin || t.onlyLacksReferences(firstDiagnostic)
		servesExempt = servesExempt && len(added) > 0 && hasKnownHeaders && slices.Contains(spec.OptionalGuards, g.name)
	}
	return servesExempt
}

// onlyLacksReferences reports whether all errors from this position on are about other objects, such as a missing Secret.
func (t *translation) onlyLacksReferences(first int) bool {
	return !slices.ContainsFunc(t.out.Diagnostics[first:], func(d snapshot.Diagnostic) bool {
		return d.Severity == snapshot.Error && d.Code.Class != snapshot.Unresolved
	})
}

func (t *translation) requireClientAddress(guards []ir.PolicyGuard) {
	readsAddress := func(g ir.PolicyGuard) bool { return g.Feature.GuardsByAddress() }
	if slices.ContainsFunc(guards, readsAddress) && t.emissary.HasInvalidProxies(t.view) {
		t.report(snapshot.Error, codeUnresolved, "spec", "the IP lists need the client address, but the trusted proxies of the Module resource are invalid",
			"correct its trusted_proxies and client_address_header")
	}
}

func guardName(path string) string { return strings.TrimPrefix(path, "spec.") }

func (t *translation) addGuard(path string, f ir.Feature) {
	f.Origins, f.At = []ir.Origin{t.object.Ref}, path
	t.policy.Guards = append(t.policy.Guards, ir.PolicyGuard{Name: guardName(path), Feature: &f})
}

// exemptions translates skipGuards and optionalGuards. Without an invalid name, more guards apply.
func (t *translation) exemptions(spec *v1alpha1.RoutePolicySpec) {
	p := t.policy
	known := func(path, name string) string { return t.OneOf(path, name, GuardNames()...) }
	p.Skip = allowList(t, "spec.skipGuards", spec.SkipGuards, known)
	names := allowList(t, "spec.optionalGuards", spec.OptionalGuards, known)
	for i := range p.Guards {
		p.Guards[i].Optional = slices.Contains(names, p.Guards[i].Name)
	}
	for _, g := range t.guardsOf(spec) {
		if i := slices.Index(spec.OptionalGuards, g.name); i >= 0 && !g.isSet {
			t.noEffect(index("spec.optionalGuards", i), "this policy does not set "+g.name, "list the guard in the policy that sets it")
		}
	}
}

func (t *translation) addressRange(path, value string) ir.AddressRange {
	prefix, err := netip.ParsePrefix(value)
	if err != nil {
		address, _ := netip.ParseAddr(value)
		prefix = netip.PrefixFrom(address, address.BitLen())
	}
	if !prefix.IsValid() || prefix.Addr().Is4In6() {
		help := policyfield.EntryHelp(path, value, "use a value such as 192.0.2.0/24 or 2001:db8::1")
		t.invalid(path, fmt.Sprintf("%q is not a valid IP address or CIDR range", value), help)
	}
	return ir.AddressRange{Prefix: prefix.Masked().Addr().String(), Bits: uint32(prefix.Bits())}
}

func (t *translation) jwt(path string, s *v1alpha1.RoutePolicySpec) {
	c := s.JWT
	if !t.Require(path+".providers", c.Providers != nil) {
		return
	}
	provider := func(path string, p v1alpha1.JWTProvider) ir.JWTProvider {
		t.checkAudience(path, p, s.Authorization)
		if c.Optional || len(s.SkipAuthenticationFrom) > 0 {
			return t.providerWithOptionalKeys(path, p)
		}
		return t.jwtProvider(path, p)
	}
	jwt := &ir.JWT{Providers: alternatives(t, path+".providers", c.Providers, provider), Optional: c.Optional}
	t.addGuard(path, ir.Feature{JWT: jwt})
	if names := claimHeaders(c); len(jwt.Providers) < len(c.Providers) && len(names) > 0 {
		// The backend trusts the headers of a provider that was left out, so clients must not be able to set them.
		t.addGuard(path, ir.Feature{ReservedHeaders: &ir.ReservedHeaders{Names: names}})
		if slices.ContainsFunc(names, isHeaderPattern) {
			t.errors++ // Those headers cannot be removed, so the provider's error counts against the guard.
		}
	}
}

func isHeaderPattern(name string) bool { return allowlist.CheckLiteralHeader(name) != nil }

// claimHeaders returns the valid header names and the patterns in claimsToHeaders of all providers.
func claimHeaders(c *v1alpha1.JWT) (names []string) {
	for _, p := range c.Providers {
		for _, h := range p.ClaimsToHeaders {
			if name := strings.ToLower(strings.TrimSpace(h.Header)); httptext.CheckHeaderName(name) == nil || isHeaderPattern(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func (t *translation) jwtProvider(path string, c v1alpha1.JWTProvider) ir.JWTProvider {
	ca := issuerCA{path + ".caSecretRef", c.CASecretRef}
	if !discoversKeys(c) {
		t.warnUnusedCA(ca)
	}
	return t.tokenProvider(path, c, ca)
}

// providerWithOptionalKeys is jwtProvider for a guard that some clients pass without a token. While a Secret is missing, the
// provider rejects its tokens, and the guard keeps serving those clients.
func (t *translation) providerWithOptionalKeys(path string, c v1alpha1.JWTProvider) (p ir.JWTProvider) {
	first := len(t.out.Diagnostics)
	isUsable := t.dispensable(func() {
		p = t.jwtProvider(path, c)
		if p.JWKSSecret == nil {
			return
		}
		// The back end would close the routes for this error.
		if s, err := feature.ReadSecret(*p.JWKSSecret, t.view); err == nil && !json.Valid(s.Data[v1alpha1.KeyJWKS]) {
			t.report(snapshot.Error, codeUnresolved, path+".jwksSecretRef", `the Secret's key "jwks" must be a JSON Web Key Set`, codeUnresolved.Cure)
		}
	})
	switch {
	case isUsable:
	case t.onlyLacksReferences(first):
		p.JWKS, p.JWKSSecret, p.RemoteJWKS, p.Discovery = credentials.NoKeys, nil, nil, nil
	default:
		t.errors++
	}
	return p
}

// tokenProvider translates a provider of a JWT guard or of an ID token.
func (t *translation) tokenProvider(path string, c v1alpha1.JWTProvider, ca issuerCA) ir.JWTProvider {
	t.ExactlyOne(path, "jwks, jwksSecretRef and remoteJwks, or else an issuer URL,", c.JWKS != "", c.JWKSSecretRef != nil, c.RemoteJWKS != nil, discoversKeys(c))
	out := ir.JWTProvider{
		Issuer: t.unescape(path+".issuer", c.Issuer), JWKS: c.JWKS,
		Audiences:   allowList(t, path+".audiences", c.Audiences, t.literal),
		CacheMillis: policyfield.ValueOr(t.Millis(path+".cacheDuration", c.CacheDuration, time.Second), 0),
		From:        policyfield.Each(t.Checker, path+".from", c.From, t.credentialSource),
		RequiredClaims: policyfield.Each(t.Checker, path+".requiredClaims", c.RequiredClaims, func(path string, c v1alpha1.RequiredClaim) ir.RequiredClaim {
			return ir.RequiredClaim{Name: t.claimName(path+".name", c.Name), Values: allowList(t, path+".values", c.Values, t.literal)}
		}),
		ClaimsToHeaders: policyfield.Each(t.Checker, path+".claimsToHeaders", c.ClaimsToHeaders, func(path string, c v1alpha1.ClaimHeader) ir.ClaimHeader {
			return ir.ClaimHeader{Claim: t.claimName(path+".claim", c.Claim), Header: t.Header(path+".header", c.Header)}
		}),
	}
	if err := feature.CheckPublicKeys(&ir.JWT{Providers: []ir.JWTProvider{out}}); err != nil {
		t.invalid(path+".jwks", err.Error(), "")
	}
	if c.JWKSSecretRef != nil {
		out.JWKSSecret = new(t.secret(path+".jwksSecretRef", *c.JWKSSecretRef, v1alpha1.KeyJWKS))
	}
	switch {
	case discoversKeys(c):
		out.Discovery = t.discovery(path+".issuer", out.Issuer, ca)
	case c.RemoteJWKS != nil:
		out.RemoteJWKS = new(t.server(path+".remoteJwks", c.RemoteJWKS, plainHTTP))
	case c.CacheDuration != "":
		t.noEffect(path+".cacheDuration", "only remoteJwks is cached", "remove the field")
	}
	return out
}

// claimName is literal for the name of a claim, which may be nested.
func (t *translation) claimName(path, name string) string {
	if name != "" && slices.Contains(ir.ClaimPath(name), "") {
		t.invalid(path, fmt.Sprintf("%q has an empty part", name), `separate nested claims with single dots, and write \. for a dot inside a name`)
	}
	return t.literal(path, name)
}

// literal checks a required value that Envoy compares exactly.
func (t *translation) literal(path, value string) string {
	return t.unescape(path, t.Text(path, value))
}

// unescape reports a value that reads as a pattern, unless a backslash marks it as literal. The guard still compares the value
// exactly, which allows less than the pattern would, and keeps a real scope such as "read:*" working.
func (t *translation) unescape(path, value string) string {
	if readsAsPattern(value) {
		const message = "the value reads as a pattern, but is compared exactly" // The value of a header can be a token.
		t.dispensable(func() { t.omitted(path, message, `list the exact values, and write \* or \^ for the character itself`) })
	}
	return strings.NewReplacer(`\*`, "*", `\^`, "^").Replace(value)
}

func readsAsPattern(value string) bool {
	return strings.Count(value, "*") > strings.Count(value, `\*`) || strings.HasPrefix(value, "^")
}

func (t *translation) credentialSource(path string, c v1alpha1.CredentialSource) ir.CredentialSource {
	t.ExactlyOne(path, "header, query and cookie", c.Header != "", c.Query != "", c.Cookie != "")
	if c.Prefix != "" && c.Header == "" {
		t.invalid(path+".prefix", "only a header can have a prefix", "remove the field")
	}
	return ir.CredentialSource{
		Header: policyfield.Optional(t.Header, path+".header", c.Header), Prefix: policyfield.Optional(t.Text, path+".prefix", c.Prefix),
		Query: policyfield.Optional(t.literal, path+".query", c.Query), Cookie: policyfield.Optional(t.Token, path+".cookie", t.unescape(path+".cookie", c.Cookie)),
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
		From:         policyfield.Each(t.Checker, path+".from", c.From, t.credentialSource),
		ClientHeader: policyfield.Optional(t.Header, path+".clientHeader", c.ClientHeader),
	}
}

// htpasswdKey returns the first key that the Secret has: Chancery's, Envoy Gateway's, Traefik's or ingress-nginx's.
func (t *translation) htpasswdKey(from v1alpha1.SecretRef) string {
	s, err := feature.ReadSecret(ir.SecretRef{Namespace: t.object.Namespace, Name: from.Name}, t.view)
	if err != nil {
		return v1alpha1.KeyHtpasswd
	}
	for _, key := range []string{v1alpha1.KeyHtpasswd, ".htpasswd", "users", "auth"} {
		if _, found := s.Data[key]; found {
			return key
		}
	}
	return v1alpha1.KeyHtpasswd
}

func (t *translation) basicAuth(path string, c *v1alpha1.BasicAuth) *ir.BasicAuth {
	return &ir.BasicAuth{
		Users:      t.secret(path+".secretRef", c.SecretRef, t.htpasswdKey(c.SecretRef)),
		Realm:      policyfield.Optional(t.Text, path+".realm", c.Realm),
		UserHeader: policyfield.Optional(t.Header, path+".userHeader", c.UserHeader),
	}
}

var units = map[string]time.Duration{"Second": time.Second, "Minute": time.Minute, "Hour": time.Hour}

func (t *translation) localRateLimit(path string, c *v1alpha1.LocalRateLimit) *ir.LocalRateLimit {
	return &ir.LocalRateLimit{
		Requests:         *t.Number(path+".requests", &c.Requests, 1, policyfield.MaxCount),
		IntervalMillis:   units[t.OneOf(path+".unit", c.Unit, "Second", "Minute", "Hour")].Milliseconds(),
		Burst:            policyfield.ValueOr(t.Number(path+".burst", c.Burst, 1, policyfield.MaxCount), 0),
		PerClientAddress: c.PerClientAddress,
		PerTarget:        c.PerTarget,
		PerHeader:        policyfield.Optional(t.Header, path+".perHeader", c.PerHeader),
	}
}

// isRateLimitServer is false for an invalid server in the ConfigMap chancery-defaults, whose filter only rejects Mappings with labels.
func isRateLimitServer(f *ir.Filter) bool {
	server, ok := f.Config.(*ir.RateLimit)
	if !ok {
		return false
	}
	return server.Cluster != "" || f.Origins[0].GroupKind() != snapshot.KindConfigMap
}

func (t *translation) globalRateLimit(path string, c *v1alpha1.GlobalRateLimit) []ir.RateLimitDescriptor {
	if !slices.ContainsFunc(t.emissary.Frame(t.object, t.view).Chain.Filters, isRateLimitServer) {
		t.report(snapshot.Error, codeUnresolved, path, "there is no usable rate limit server",
			"set rateLimitServer in the ConfigMap chancery-defaults, or use localRateLimit")
	}
	t.Require(path+".descriptors", c.Descriptors != nil)
	return policyfield.Each(t.Checker, path+".descriptors", c.Descriptors, func(path string, d v1alpha1.Descriptor) ir.RateLimitDescriptor {
		t.Require(path+".entries", d.Entries != nil)
		return ir.RateLimitDescriptor{Actions: policyfield.Each(t.Checker, path+".entries", d.Entries, t.descriptorEntry)}
	})
}

func (t *translation) descriptorEntry(path string, e v1alpha1.DescriptorEntry) ir.RateLimitAction {
	t.ExactlyOne(path, "value, header and clientAddress", e.Value != "", e.Header != "", e.ClientAddress)
	switch {
	case e.Header != "":
		return ir.RateLimitAction{Kind: ir.RateLimitHeader, Key: t.Text(path+".key", e.Key), Header: t.Header(path+".header", e.Header)}
	case e.Value != "":
		return ir.RateLimitAction{Kind: ir.RateLimitGeneric, Key: e.Key, Value: e.Value}
	case e.ClientAddress && e.Key != "":
		t.invalid(path+".key", `the key of the client address is always "remote_address"`, "remove the field")
	}
	return ir.RateLimitAction{Kind: ir.RateLimitRemoteAddress}
}

// alternatives converts a list of which a request must satisfy one element. It leaves out invalid elements, which allows less.
// The list is invalid only if no element remains.
func alternatives[From, To any](t *translation, path string, list []From, convert func(string, From) To) (out []To) {
	policyfield.Each(t.Checker, path, list, func(path string, from From) (to To) {
		if t.dispensable(func() { to = convert(path, from) }) {
			out = append(out, to)
		}
		return to
	})
	if len(list) > 0 && len(out) == 0 {
		t.errors++
	}
	return out
}

// allowList is alternatives for single values. An error in one of them does not make the policy fall back to its previous version.
func allowList[To any](t *translation, path string, list []string, convert func(path, value string) To) []To {
	first := len(t.out.Diagnostics)
	out := alternatives(t, path, list, convert)
	for i := first; i < len(t.out.Diagnostics); i++ {
		t.out.Diagnostics[i].EntryOnly = len(out) > 0
	}
	return out
}
