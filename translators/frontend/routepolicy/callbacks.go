package routepolicy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeClearCallback = snapshot.Notice.Code("CH-ATTACH-107", "An https callback becomes http",
	"A SecurityPolicy has an https redirectURL. Chancery takes the scheme from the request, and the login is on an HTTP listener that trusts no proxy.",
	"If a proxy ends TLS, set the client setting trustedProxies or tlsTerminatedPorts. Otherwise, attach the routes only to HTTPS listeners.")

// clearCallbacks warns about each SecurityPolicy whose https callback has the scheme http on some listener.
func (f *FrontEnd) clearCallbacks(p *ir.Program, v *snapshot.View) (warnings []snapshot.Diagnostic) {
	var routes map[policyTarget][]snapshot.Ref
	for o := range v.List(api.KindSecurityPolicy) {
		var doc struct {
			Spec struct{ OIDC struct{ RedirectURL string } }
		}
		_ = json.Unmarshal(o.Raw, &doc) // The other fields are still decoded.
		if !strings.HasPrefix(doc.Spec.OIDC.RedirectURL, "https://") {
			continue
		}
		if routes == nil {
			routes = f.routesByTarget(clearLoginPlaces(p), v)
		}
		for _, target := range f.writtenTargets(o, v) {
			if affected := routes[target]; affected != nil {
				message := fmt.Sprintf("the callback becomes an http URL on the HTTP listener of %s", slices.MinFunc(affected, snapshot.Ref.Compare))
				warnings = append(warnings, o.About(snapshot.Warning, codeClearCallback, "spec.oidc.redirectURL", message, codeClearCallback.Cure))
			}
		}
	}
	return warnings
}

// clearLoginPlaces returns the places with an OIDC login at which every request has the scheme http.
func clearLoginPlaces(p *ir.Program) map[routePlace]bool {
	places := map[routePlace]bool{}
	hasLogin := func(r *ir.Route) bool {
		return slices.ContainsFunc(r.Features, func(f *ir.Feature) bool { return f.OIDC != nil })
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TLS == nil && c.HTTP.OverwritesForwardedProto() && !c.HTTP.TLSTerminated {
				addHTTPPlaces(places, cmp.Or(ir.Find(p.RouteConfigs, c.HTTP.RouteConfig), &ir.RouteConfig{}), hasLogin)
			}
		}
	}
	return places
}
