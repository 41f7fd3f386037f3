package effective

import (
	"cmp"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// addFeatures adds the route's own guards.
func (b *builder) addFeatures(r *Route, features []*ir.Feature) {
	for _, f := range features {
		if f.OIDC != nil && len(f.OIDC.Bearer) > 0 {
			// Rules about the issuers of a jwt guard must also see those that replace a login.
			login := *f.OIDC
			login.Bearer = nil
			b.addFeatures(r, []*ir.Feature{
				{JWT: &ir.JWT{Providers: f.OIDC.Bearer}, Origins: f.Origins, SkipFrom: f.SkipFrom},
				{OIDC: &login, Origins: f.Origins, SkipFrom: f.SkipFrom},
			})
			continue
		}
		kind, _ := f.Config()
		traits := f.Traits()
		guard := Guard{Type: kind, Description: b.sharedDescription(f), FailOpen: traits.FailOpen, Anonymous: traits.Anonymous}
		guard.SkipFrom = b.sharedRanges(f.SkipFrom)
		for _, o := range f.Origins {
			guard.Sources = append(guard.Sources, GuardSource{o.Kind, o.Namespace, o.Name})
		}
		if c := f.RestrictedPaths; c != nil {
			r.RestrictedPaths = append(r.RestrictedPaths, RestrictedPaths{c.Prefixes, b.sharedRanges(c.Allow), guard.Sources})
			continue
		}
		services := builtRoute{Route: &Route{}}
		for _, s := range traits.Services {
			b.addBackends(services, s.Cluster, 0, false)
		}
		for _, s := range services.Backends {
			s.Field = "" // it is not a field of the route's object
			guard.Services = append(guard.Services, s)
		}
		if strength.AsksEveryClient(f) {
			first := !r.Auth.External && len(r.Auth.Methods) == 0
			r.Auth.FailOpen = traits.FailOpen && (first || r.Auth.FailOpen)
			r.Auth.Required, r.Auth.Methods = true, sortedSet(append(r.Auth.Methods, kind))
		}
		switch {
		case f.JWT != nil:
			guard.Providers = jwtProviders(f.JWT.Providers)
		case f.OIDC != nil:
			guard.Providers = jwtProviders(f.OIDC.IDToken)
			guard.ClientAuthentication = "Post"
			if f.OIDC.ClientSecretBasic {
				guard.ClientAuthentication = "Basic"
			}
		case f.ExternalAuth != nil:
			c := f.ExternalAuth
			guard.Context, guard.PathPrefix, guard.KeepMethodAndHost = c.Context, c.PathPrefix, c.KeepMethodAndHost
			guard.Require200, guard.StatusOnError, guard.SignInURL = c.Require200, c.StatusOnError, c.SignInURL
		case f.Authorization != nil:
			guard.Allow, guard.Deny = b.authorizationRules(f.Authorization.Allow), b.authorizationRules(f.Authorization.Deny)
		case f.LocalRateLimit != nil:
			l := f.LocalRateLimit
			r.RateLimit.Local = append(r.RateLimit.Local, LocalRateLimit{l.Requests, l.IntervalMillis, cmp.Or(l.Burst, l.Requests), l.PerClientAddress, l.PerHeader, guard.SkipFrom})
		}
		if traits.Guard == ir.GuardAuthentication && !strength.AsksEveryClient(f) {
			r.Auth.Optional = append(r.Auth.Optional, guard)
		} else {
			r.Guards = append(r.Guards, guard)
		}
	}
}

func jwtProviders(list []ir.JWTProvider) (out []JWTProvider) {
	for _, p := range list {
		provider := JWTProvider{Issuer: p.Issuer, Audiences: p.Audiences, Claims: map[string][]string{}}
		for _, claim := range p.RequiredClaims {
			provider.Claims[claim.Name] = claim.Values
		}
		out = append(out, provider)
	}
	return out
}

func (b *builder) authorizationRules(list []ir.AuthorizationRule) (rules []AuthorizationRule) {
	conditions := func(list []ir.IdentityCondition) (out []IdentityCondition) {
		for _, c := range list {
			out = append(out, IdentityCondition(c))
		}
		return out
	}
	for _, r := range list {
		rules = append(rules, AuthorizationRule{Claims: conditions(r.Claims), Headers: conditions(r.Headers), Addresses: b.sharedRanges(r.Addresses)})
	}
	return rules
}
