package attach

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/substitution"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// applyRedirect gives a RequestRedirect filter the path of the narrowest policy, unless the filter has its own.
func (a *attachedRoute) applyRedirect() {
	r := a.route
	if !acceptsRedirectPath(r) {
		return
	}
	for _, l := range slices.Backward(a.settings) {
		if l.Settings.Redirect != nil && l.hasSettingsFor(r) {
			r.Redirect = new(*r.Redirect) // Other listeners share the original.
			r.Redirect.RegexRewrite = l.Settings.Redirect
			r.Sources = r.Sources.With(ir.Source{Field: "requestRedirect.path", Object: l.Origin.Ref, At: "spec.redirect"})
			if message, help := substitution.CheckRedirect(l.Settings.Redirect, &r.Match); message != "" {
				message = fmt.Sprintf("on %s, %s", r.Origins[0], message)
				a.diagnostics = append(a.diagnostics, l.Origin.About(snapshot.Warning, substitution.CodeInvalidPath, "spec.redirect", message, help))
			}
			return
		}
	}
}

func acceptsRedirectPath(r *ir.Route) bool {
	to := r.Redirect
	if to == nil || r.Own || cmp.Or(r.Origins...).Kind != "HTTPRoute" {
		return false
	}
	return to.Path == "" && to.PrefixRewrite == nil && to.RegexRewrite == nil
}

// reportUnusedRedirects warns about each policy on routes whose redirect changes none of them.
func (p *pass) reportUnusedRedirects() {
	isUsed := map[*snapshot.Object]bool{}
	for _, a := range p.routes {
		for _, l := range a.layers {
			if l.Settings.Redirect == nil || l.isBorrowed() {
				continue
			}
			// A narrower policy may supply the path, a closed route may redirect once it is fixed, and a Gateway may get further routes.
			source, _ := a.route.Sources.Of("requestRedirect.path")
			mayApply := source.At == "spec.redirect" || a.route.Rejects() || l.isInherited()
			isUsed[l.Origin] = isUsed[l.Origin] || mayApply
		}
	}
	for policy, used := range isUsed {
		if !used {
			p.result.Diagnostics = append(p.result.Diagnostics, policy.About(snapshot.Warning, traffic.CodeIneffective, "spec.redirect",
				"has no effect, because none of the policy's routes has a RequestRedirect filter without a path",
				"add that filter to an HTTPRoute's rule, or use rewrite to change the path that a backend receives"))
		}
	}
}

// reportRedirectsOnly warns about each policy that needs a backend, although all of its routes redirect or respond directly.
func (p *pass) reportRedirectsOnly() {
	unused := map[*ir.RoutePolicy]bool{}
	for _, a := range p.routes {
		if respondsItself(a.route) {
			for _, l := range a.layers {
				if !l.isInherited() && !l.isBorrowed() && needsBackend(l.RoutePolicy, a.route) {
					unused[l.RoutePolicy] = true
				}
			}
		}
	}
	for _, a := range p.routes {
		if len(unused) == 0 {
			return
		}
		for _, l := range a.layers {
			if !respondsItself(a.route) || !needsBackend(l.RoutePolicy, a.route) {
				delete(unused, l.RoutePolicy)
			}
		}
	}
	for policy := range unused {
		p.result.Diagnostics = append(p.result.Diagnostics, policy.Origin.About(snapshot.Warning, traffic.CodeIneffective, "",
			"globalRateLimit and traffic settings other than response, redirect, responseHeaders, errorPages, accessLog and the cors of a response have no effect, "+
				"because the policy's routes redirect or respond directly",
			"remove them, or attach the policy to a route with a backend"))
	}
}

// respondsItself is false for a closed route, which may have a backend once it is fixed.
func respondsItself(r *ir.Route) bool { return r.Forward == nil && !r.Rejects() }

// needsBackend reports whether the policy has a field that does not apply to r, which responds itself.
func needsBackend(p *ir.RoutePolicy, r *ir.Route) bool {
	s := p.Settings
	s.Response, s.ResponseHeaders, s.ErrorPages = nil, nil, nil
	s.Redirect, s.LogLevel = nil, nil
	if r.HasPolicyResponse() {
		s.CORS = nil
	}
	return s != ir.TrafficSettings{} || slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool { return g.Descriptors != nil })
}
