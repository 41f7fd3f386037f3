package attach

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeIncompatible = snapshot.Notice.Code("CH-ATTACH-009", "Two guards need the same header",
	"Two guards of a route need different values in one header, such as basic auth and a bearer token in Authorization, or a guard "+
		"sets the header from which a guard reads its credentials. A request must pass every guard, so all requests get 401.",
	`Read the token or key from another location with "from", or remove or skip one of the guards.`)

// checkCredentials warns if no request headers can satisfy the guards of a route.
func (p *pass) checkCredentials(a *attachedRoute) {
	features := a.route.Features
	for i, narrower := range features {
		for _, wider := range features[:i] {
			if x, y := authorizationScheme(wider), authorizationScheme(narrower); x != "" && y != "" && x != y {
				a.diagnostics = append(a.diagnostics, p.warn(narrower, codeIncompatible, "",
					fmt.Sprintf("%s and %s both need the Authorization header, so routes with both respond with 401", wider, narrower), codeIncompatible.Cure)...)
			}
		}
		name := CredentialHeader(narrower)
		if name == "" || name == "authorization" || name == "cookie" {
			continue
		}
		for _, other := range features {
			if slices.Contains(other.Traits().IdentityHeaders, name) {
				a.diagnostics = append(a.diagnostics, p.warn(narrower, codeIncompatible, "",
					fmt.Sprintf("the client's %s header is removed, because it is an identity header of %s, so requests get 401", name, other),
					"use different headers for the credentials and the identity")...)
			}
		}
	}
}

// authorizationScheme returns the kind of value that a guard requires in the Authorization header or puts there, or "".
func authorizationScheme(f *ir.Feature) string {
	switch {
	case f.Traits().Anonymous:
		return ""
	case f.BasicAuth != nil:
		return "basic"
	case f.OIDC != nil && f.OIDC.ForwardAccessToken, f.JWT != nil && CredentialHeader(f) == "authorization":
		return "bearer"
	case f.APIKey != nil && CredentialHeader(f) == "authorization":
		return "key"
	}
	return ""
}

// CredentialHeader returns the header that is the only location of a guard's token or key, or "".
func CredentialHeader(f *ir.Feature) string {
	var names []string
	add := func(from []ir.CredentialSource, standard string) {
		if len(from) == 0 {
			names = append(names, standard)
		}
		for _, s := range from {
			names = append(names, strings.ToLower(s.Header))
		}
	}
	switch {
	case f == nil:
	case f.APIKey != nil:
		add(f.APIKey.From, "x-api-key")
	case f.JWT != nil:
		for _, p := range f.JWT.Providers {
			add(p.From, "authorization")
		}
	}
	names = slices.Compact(names)
	if len(names) != 1 {
		return ""
	}
	return names[0]
}
