package discovery

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var codeUndiscovered = snapshot.Unresolved.Code("CH-ATTACH-065", "A guard lacks a URL from OIDC discovery",
	"The issuer's discovery document has not been fetched yet, or a URL in it cannot be used. Its token_endpoint and "+
		"jwks_uri must have the issuer's scheme, host and port, while authorization_endpoint and end_session_endpoint can "+
		"be anywhere. The guarded routes respond with 503. If a JWT guard is optional, or has skipAuthenticationFrom or "+
		"another provider that works, only this issuer's tokens are rejected. Another issuer or caSecretRef needs a new "+
		"document, so rotate a CA by editing its Secret. A static configuration cannot use discovery.",
	"If the document is missing, see CH-RUN-020 for the cause. Otherwise, write the URL in the policy.")

func usesDiscovery(f *ir.Feature) bool {
	if f != nil && f.OIDC != nil && f.OIDC.Discovery != nil {
		return true
	}
	return slices.ContainsFunc(f.TokenProviders(), func(p ir.JWTProvider) bool { return p.Discovery != nil })
}

// complete returns the guard with its discovered URLs, or nil if it cannot work.
func (p *pass) complete(f *ir.Feature) *ir.Feature {
	if completed, ok := p.guards[f]; ok {
		return completed
	}
	out := new(*f)
	var works bool
	if f.JWT != nil {
		out.JWT = new(*f.JWT)
		out.JWT.Providers, works = p.completeProviders(f, f.JWT.Providers)
		works = works || !strength.AsksEveryClient(f) // Some clients need no keys.
	} else {
		out.OIDC, works = p.completeLogin(f)
	}
	switch {
	case !works:
		out = nil
	case reflect.DeepEqual(out, p.lastGuards[f]):
		out = p.lastGuards[f]
	}
	p.guards[f] = out
	return out
}

func (p *pass) completeLogin(f *ir.Feature) (login *ir.OIDC, works bool) {
	login = new(*f.OIDC)
	hasEndpoints := true
	if login.Discovery != nil {
		login.Discovery, hasEndpoints = p.discover(f, login.Discovery.Issuer, unwrittenEndpoints(login)...)
	}
	var verifiesSessions, verifiesBearers bool
	login.IDToken, verifiesSessions = p.completeProviders(f, login.IDToken)
	login.Bearer, verifiesBearers = p.completeProviders(f, login.Bearer)
	if len(login.IDToken) == 0 {
		verifiesSessions = verifiesBearers // These providers then check the session's access token.
	}
	return login, hasEndpoints && verifiesSessions
}

func unwrittenEndpoints(login *ir.OIDC) (members []string) {
	if login.AuthorizationURL == "" {
		members = append(members, ir.DiscoveredAuthorization)
	}
	if login.Token.URL == "" {
		members = append(members, ir.DiscoveredToken)
	}
	if login.EndSessionURL == "" {
		members = append(members, ir.DiscoveredEndSession)
	}
	return members
}

// completeProviders fails only if no provider has keys. The back end makes a provider without keys reject its tokens.
func (p *pass) completeProviders(f *ir.Feature, providers []ir.JWTProvider) (out []ir.JWTProvider, works bool) {
	for _, provider := range providers {
		hasKeys := true
		if provider.Discovery != nil {
			provider.Discovery, hasKeys = p.discover(f, provider.Discovery.Issuer, ir.DiscoveredJWKS)
		}
		out = append(out, provider)
		works = works || hasKeys
	}
	return out, works || len(providers) == 0
}

// discover requests an issuer's document, and returns those of the members that are usable. It reports the others.
func (p *pass) discover(f *ir.Feature, issuer ir.Service, members ...string) (d *ir.OIDCDiscovery, hasAll bool) {
	d = &ir.OIDCDiscovery{Issuer: issuer, URLs: map[string]string{}}
	source := envoy.DiscoverySource(p.Program, f, issuer, members)
	if source.Cluster == nil {
		p.report(f, "a Wasm module has removed the cluster of the issuer "+issuer.URL, "")
		return d, false
	}
	p.Sources = append(p.Sources, source)
	var document map[string]string
	if json.Unmarshal(p.documents(p.Program, source), &document) != nil {
		p.report(f, "the discovery document of "+issuer.URL+" has not been fetched",
			"a running gateway keeps trying, and reports a failure as CH-RUN-020; for a static configuration, write the URLs in the policy")
		return d, false
	}
	for _, member := range members {
		if err := feature.CheckDiscoveredURL(issuer.URL, member, document[member]); err != nil {
			p.report(f, fmt.Sprintf("in the discovery document of %s, %v", issuer.URL, err), "a URL in the policy takes precedence over the document")
		} else {
			d.URLs[member] = document[member]
		}
	}
	return d, len(d.URLs) == len(members)
}

func (p *pass) report(f *ir.Feature, message, help string) {
	ref := cmp.Or(f.Origins...)
	o := cmp.Or(p.objects.Get(ref.GroupKind(), ref.Namespace, ref.Name), &snapshot.Object{Ref: ref})
	p.Diagnostics = append(p.Diagnostics, o.About(snapshot.Error, codeUndiscovered, f.At, message, help))
}
