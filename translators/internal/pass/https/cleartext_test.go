package https

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRedirectsThatKeepTheirAuthenticationInClearText(t *testing.T) {
	t.Parallel()
	https := ir.Redirect{Scheme: "https"}
	link := guardedRedirect(ir.Redirect{Scheme: "https", Host: "docs.test", Path: "/secret"})
	response := func(header, value, body string) *ir.Route {
		r := passtest.Responding(guardedRedirect(https), ir.DirectResponse{Status: 302, Body: body})
		r.Redirect = nil
		r.ResponseHeaders.Add = []ir.HeaderValue{{Name: header, Value: value}}
		return r
	}
	onlyRules := func(r *ir.Route) *ir.Route {
		return passtest.With(r, func(r *ir.Route) { r.Features = []*ir.Feature{passtest.AdminsGuard} })
	}
	for name, c := range map[string]struct {
		route    *ir.Route
		chain    *ir.FilterChain
		kept     bool
		warnings int
	}{
		"TLS that a proxy has ended": {guardedRedirect(https), &ir.FilterChain{HTTP: &ir.HTTPChain{RouteConfig: "routes", TLSTerminated: true}}, true, 0},
		"rules on claims":            {onlyRules(guardedRedirect(https)), clearChain, false, 0},
		"a link with only rules":     {onlyRules(link), clearChain, true, 0},
		"a link without an origin":   {passtest.With(link, func(r *ir.Route) { r.Origins = nil }), clearChain, true, 0},
		"a location with HTTP":       {response("location", "http://%REQ(:authority)%", ""), clearChain, true, 0},
		"another header":             {response("refresh", "https://docs.test", ""), clearChain, true, 0},
		"a body":                     {response("location", "https://docs.test", "moved"), clearChain, true, 1},
		"a prefix of the protocol":   {guardedRedirect(https, ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValuePrefix, Value: "http"}), tlsChain, true, 0},
		"another header with http":   {guardedRedirect(https, passtest.Exactly("x-scheme", "http")), tlsChain, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p, diagnostics := new(Stage).RedirectFirst(passtest.ServedBy(c.route, c.chain))
			if kept := len(passtest.OnlyRoute(p).Features) == 1; kept != c.kept || len(diagnostics) != c.warnings {
				t.Errorf("kept: %t with %v, want %t with %d warnings", kept, diagnostics, c.kept, c.warnings)
			}
		})
	}
}

func TestRouteNextToAnExemptRedirectKeepsItsAuthentication(t *testing.T) {
	t.Parallel()
	guarded := passtest.Forwarding(ir.PathPrefix, "/", passtest.MappingRef).WithFeatures(passtest.PasswordGuard)
	p := passtest.ServedBy(guardedRedirect(ir.Redirect{HTTPS: true}), clearChain)
	passtest.FirstHost(p).Routes = append(passtest.FirstHost(p).Routes, guarded)
	p, _ = new(Stage).RedirectFirst(p)
	if got := passtest.FirstHost(p).Routes; len(got[0].Features) != 0 || got[1] != guarded {
		t.Errorf("the routes have the guards %v and %v", got[0].Features, got[1].Features)
	}
}
