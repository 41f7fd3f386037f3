package routepolicy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// AnnotationAnyAudience, with the value "true", lets the JWT providers of a RoutePolicy accept the tokens of every application.
const AnnotationAnyAudience = "chancery.dev/any-audience"

const anyAudienceHelp = `to accept every audience, set the annotation ` + AnnotationAnyAudience + `: "true"`

var (
	codeNoAudience = snapshot.Invalid.Code("CH-ATTACH-740", "JWT provider has no audience",
		"An issuer signs the tokens of all its applications with the same keys, so a provider with remoteJwks or discovered keys must name its application. "+
			"The provider is ignored. If the guard has no other provider, its routes respond with 503. "+
			"An authorization counts only in the same policy, and only if each allow rule tests one of the claims.",
		"Set audiences. If the tokens have no aud, list the values of azp, client_id or appid in requiredClaims. Otherwise, "+anyAudienceHelp+".")
	codeTranslatedAudience = snapshot.Notice.Code("CH-ATTACH-741", "Translated JWT provider has no audience",
		"A translator has generated a provider with remote keys and without audiences. As in the gateway that the source object is for, "+
			"it accepts the tokens that the issuer has signed for other applications.",
		"Set audiences in the source object. Otherwise, "+anyAudienceHelp+" on that object.")
)

// applicationClaims name the application for which a token was issued. The claim "sub" names the user.
var applicationClaims = []string{"aud", "azp", "client_id", "appid"}

// AcceptsAnyAudience reports whether a hand-written policy with this spec needs AnnotationAnyAudience.
func AcceptsAnyAudience(spec *v1alpha1.RoutePolicySpec) bool {
	if spec.JWT == nil {
		return false
	}
	return slices.ContainsFunc(spec.JWT.Providers, func(p v1alpha1.JWTProvider) bool { return lacksAudience(p, spec.Authorization) })
}

// lacksAudience reports whether the provider admits the tokens of an issuer's other applications. rules may be nil.
func lacksAudience(p v1alpha1.JWTProvider, rules *v1alpha1.Authorization) bool {
	hasIssuersKeys := p.RemoteJWKS != nil || discoversKeys(p)
	namesApplication := func(c v1alpha1.RequiredClaim) bool {
		return slices.Contains(applicationClaims, c.Name) && c.Values != nil
	}
	if !hasIssuersKeys || p.Audiences != nil || slices.ContainsFunc(p.RequiredClaims, namesApplication) {
		return false
	}
	if rules == nil || rules.Allow == nil {
		return true
	}
	// One matching rule admits a request, so each rule must test the application.
	return slices.ContainsFunc(rules.Allow, func(rule v1alpha1.AuthorizationRule) bool { return !testsApplication(rule, p) })
}

// testsApplication reports whether the rule has a condition on one of applicationClaims, or on the provider's header for it.
func testsApplication(rule v1alpha1.AuthorizationRule, p v1alpha1.JWTProvider) bool {
	for _, h := range p.ClaimsToHeaders {
		readsHeader := func(c v1alpha1.IdentityCondition) bool { return strings.EqualFold(c.Name, h.Header) }
		if slices.Contains(applicationClaims, h.Claim) && slices.ContainsFunc(rule.Headers, readsHeader) {
			return true
		}
	}
	return slices.ContainsFunc(rule.Claims, func(c v1alpha1.IdentityCondition) bool { return slices.Contains(applicationClaims, c.Name) })
}

// checkAudience reports a provider of the jwt guard that accepts tokens which are not meant for its routes.
func (t *translation) checkAudience(path string, p v1alpha1.JWTProvider, rules *v1alpha1.Authorization) {
	const problem = "the provider has no audiences, so it accepts the tokens of the issuer's other applications"
	source := t.object.Root()
	// A parent of any other kind has a hand-written policy in its annotation.
	isTranslated := source.Spec == nil || api.IsForeignPolicy(source.GroupKind())
	isAccepted := t.object.Annotations[AnnotationAnyAudience] == "true"
	if isTranslated {
		isAccepted = isAccepted || source.Annotations[AnnotationAnyAudience] == "true"
	}
	isUnchecked := lacksAudience(p, rules) && !isAccepted
	switch {
	case isUnchecked && !isTranslated:
		t.report(snapshot.Error, codeNoAudience, path+".audiences", "the field is required, because the issuer also signs the tokens of other applications",
			"list the aud of this application's tokens, or require its azp, client_id or appid in requiredClaims; "+anyAudienceHelp)
	case p.Issuer == "" && p.Audiences == nil:
		t.report(snapshot.Warning, codeAnyToken, path,
			"the provider has no issuer and no audiences, so it accepts every token that its keys have signed", codeAnyToken.Cure)
	case isUnchecked:
		t.report(snapshot.Warning, codeTranslatedAudience, path, problem, "set audiences; "+anyAudienceHelp)
	}
}
