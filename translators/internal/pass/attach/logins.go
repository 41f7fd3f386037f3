package attach

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/internal/re2match"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeLogin = snapshot.Notice.Code("CH-ATTACH-062", "OIDC login or logout cannot complete",
	"The callback or logout path reaches no route with the same login, the cookie domain does not contain the host, or two logins "+
		"of a route interfere with each other. The route stays guarded.",
	"Follow the help of the diagnostic.")

// warn returns a warning on each object that configures the feature. field is below the feature's own.
func (p *pass) warn(f *ir.Feature, code *snapshot.Code, field, message, help string) (out []snapshot.Diagnostic) {
	for _, ref := range f.Origins {
		if o := p.get(ref); o != nil {
			out = append(out, o.About(snapshot.Warning, code, f.At+field, message, help))
		}
	}
	return out
}

// checkLogins warns about two logins of one route that take each other's cookies or callback.
func (p *pass) checkLogins(a *attachedRoute) {
	r := a.route
	for i, narrower := range r.Features {
		if narrower.OIDC == nil {
			continue
		}
		for _, wider := range r.Features[:i] {
			if wider.OIDC == nil || sameLogin(wider, narrower) { // equal guards run once
				continue
			}
			first, _ := wider.OIDC.Paths(&r.Match)
			if second, _ := narrower.OIDC.Paths(&r.Match); first == second || sameSession(wider.OIDC, narrower.OIDC) {
				a.diagnostics = append(a.diagnostics, p.warn(narrower, codeLogin, "",
					fmt.Sprintf("a route also has the %s, with the same session or callback path, so a login never completes", wider),
					"list oidc in optionalGuards of the wider policy, and in skipGuards of this policy")...)
			}
		}
	}
}

func sameLogin(a, b *ir.Feature) bool {
	return reflect.DeepEqual(a.OIDC, b.OIDC) && slices.Equal(a.SkipFrom, b.SkipFrom)
}

// sameSession reports whether two logins use the same cookies.
func sameSession(a, b *ir.OIDC) bool {
	return a.AuthorizationURL == b.AuthorizationURL && a.Token.URL == b.Token.URL && a.ClientID == b.ClientID && a.ClientSecret == b.ClientSecret &&
		a.CookieDomain == b.CookieDomain && slices.Equal(a.AllScopes(), b.AllScopes()) && a.Discovery.IssuerURL() == b.Discovery.IssuerURL()
}

// checkLoginPaths warns about the callback and logout paths of a route list that reach no route with the same login. It also collects
// the logins that have a cookie domain.
func (p *pass) checkLoginPaths(l *attachedList) {
	type use struct {
		login *ir.Feature
		path  string
	}
	checked := map[use]bool{}
	for _, r := range l.routes {
		for _, f := range r.Features {
			if f.OIDC == nil {
				continue
			}
			if f.OIDC.CookieDomain != "" && !slices.Contains(l.withCookieDomain, f) {
				l.withCookieDomain = append(l.withCookieDomain, f)
			}
			check := func(field, set, path string) {
				// The default path below a prefix belongs to the route itself. Searching for each of those would be quadratic.
				servesDefault := set == "" && mayServe(r, browserRequest(path))
				if servesDefault || checked[use{f, path}] {
					return
				}
				checked[use{f, path}] = true
				if !servesLoginPath(l.routes, f.OIDC, path) {
					l.diagnostics = append(l.diagnostics, p.warn(f, codeLogin, "."+field, "a GET request for "+path+" reaches no route with this login",
						"set "+field+" to a path of a route that has this policy, or add such a route")...)
				}
			}
			redirect, logout := f.OIDC.Paths(&r.Match)
			check("redirectPath", f.OIDC.RedirectPath, redirect)
			if f.OIDC.LogoutPath != "" || f.OIDC.EndSessionURL != "" || f.OIDC.PostLogoutRedirectURL != "" {
				check("logoutPath", f.OIDC.LogoutPath, logout)
			}
		}
	}
}

func browserRequest(path string) *ir.Match {
	return &ir.Match{PathKind: ir.PathExact, Path: path}
}

// mayServe reports whether the route may match a GET request for the path.
func mayServe(r *ir.Route, request *ir.Match) bool {
	// The literal prefix of a regular expression tells too little: "(?i)/app/.*" has none.
	if r.Match.PathKind == ir.PathRegex && !re2match.Full(r.Match.Path, request.Path) {
		return false
	}
	return r.Match.MayOverlap(request) && !slices.ContainsFunc(r.Match.Headers, func(h ir.ValueMatch) bool {
		return h.Name == ":method" && h.Kind == ir.ValueExact && (h.Value == "GET") == h.Invert
	})
}

// servesLoginPath reports whether a request for the path may reach a route that handles it for the login.
func servesLoginPath(routes []*ir.Route, login *ir.OIDC, path string) bool {
	request := browserRequest(path)
	for _, r := range routes {
		if !mayServe(r, request) {
			continue
		}
		for _, f := range r.Features {
			if f.OIDC != nil && sameSession(f.OIDC, login) {
				if redirect, logout := f.OIDC.Paths(&r.Match); path == redirect || path == logout {
					return true
				}
			}
		}
		match := r.Match
		match.PathKind, match.Path = request.PathKind, request.Path // mayServe has compared the path.
		if match.Covers(request) {
			break
		}
	}
	return false
}

// checkCookieDomain warns if a browser rejects the login's cookies under every name of the host.
func (p *pass) checkCookieDomain(f *ir.Feature, host *ir.VirtualHost) []snapshot.Diagnostic {
	domain := f.OIDC.CookieDomain
	if slices.ContainsFunc(host.Domains, func(name string) bool {
		name = hostname.WithoutPort(name)
		return hostname.Covers(name, domain) || hostname.Overlaps(name, "*."+domain)
	}) {
		return nil
	}
	return p.warn(f, codeLogin, ".cookieDomain", fmt.Sprintf("%s is not in the domain %s, so browsers reject the session's cookies", host.Domains[0], domain),
		"use a parent domain of every host that the policy covers, or remove the field")
}
