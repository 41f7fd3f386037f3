package https

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var (
	clearChain = &ir.FilterChain{HTTP: &ir.HTTPChain{RouteConfig: "routes"}}
	tlsChain   = &ir.FilterChain{HTTP: clearChain.HTTP, TLS: &ir.DownstreamTLS{}}
)

func guardedRedirect(to ir.Redirect, headers ...ir.ValueMatch) *ir.Route {
	return &ir.Route{Match: ir.Match{Headers: headers}, Redirect: &to, Features: []*ir.Feature{{BasicAuth: &ir.BasicAuth{}}}, Origins: []ir.Origin{passtest.MappingRef}}
}

func TestOnlyRedirectsFromClearTextToHTTPSSkipAuthentication(t *testing.T) {
	https := ir.Redirect{Scheme: "https"}
	proto := func(value string, invert bool) ir.ValueMatch {
		return ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: value, Invert: invert}
	}
	response := func(status uint32, location string) *ir.Route {
		return passtest.With(guardedRedirect(https), func(r *ir.Route) {
			r.Redirect, r.Direct, r.ResponseHeaders.Add = nil, &ir.DirectResponse{Status: status}, []ir.HeaderValue{{Name: "location", Value: location}}
		})
	}
	for name, c := range map[string]struct {
		program *ir.Program
		want    string
	}{
		"clear text":                {passtest.ServedBy(guardedRedirect(https), clearChain), "exempt"},
		"another host and port":     {passtest.ServedBy(guardedRedirect(ir.Redirect{HTTPS: true, Host: "www.test", Port: 8443}), clearChain), "exempt"},
		"not forwarded as https":    {passtest.ServedBy(guardedRedirect(https, proto("https", true)), tlsChain), "exempt"},
		"forwarded as http":         {passtest.ServedBy(guardedRedirect(https, proto("http", false)), tlsChain), "exempt"},
		"nginx's return":            {passtest.ServedBy(response(301, "https://%REQ(:authority)%%REQ(:path)%"), clearChain), "exempt"},
		"TLS":                       {passtest.ServedBy(guardedRedirect(https), tlsChain), "guarded"},
		"shared with TLS":           {passtest.ServedBy(guardedRedirect(https), tlsChain, clearChain), "guarded"},
		"forwarded as https":        {passtest.ServedBy(guardedRedirect(https, proto("https", false)), tlsChain), "guarded"},
		"the same scheme":           {passtest.ServedBy(guardedRedirect(ir.Redirect{Host: "www.test"}), clearChain), "guarded"},
		"content with a location":   {passtest.ServedBy(response(200, "https://www.test%REQ(:path)%"), clearChain), "guarded"},
		"another path":              {passtest.ServedBy(guardedRedirect(ir.Redirect{Scheme: "https", Path: "/new"}), clearChain), "exempt"},
		"another host's root":       {passtest.ServedBy(guardedRedirect(ir.Redirect{Scheme: "https", Host: "www.test", Path: "/"}), clearChain), "exempt"},
		"another host's page":       {passtest.ServedBy(guardedRedirect(ir.Redirect{Scheme: "https", Host: "www.test", Path: "/secret"}), clearChain), "warned"},
		"a response to this host":   {passtest.ServedBy(response(302, "https://%REQ(:authority)%/new"), clearChain), "exempt"},
		"another prefix":            {passtest.ServedBy(guardedRedirect(ir.Redirect{Scheme: "https", Host: "www.test", PrefixRewrite: new("/new")}), clearChain), "exempt"},
		"a response to other paths": {passtest.ServedBy(response(302, "https://www.test/secret%REQ(:path)%"), clearChain), "warned"},
	} {
		p, diagnostics := new(Stage).RedirectFirst(c.program)
		got := "guarded"
		if len(passtest.OnlyRoute(p).Features) == 0 {
			got = "exempt"
		} else if len(diagnostics) == 1 && diagnostics[0].Code == codeClearTextLogin {
			got = "warned"
		}
		if got != c.want || len(passtest.OnlyRoute(c.program).Features) != 1 {
			t.Errorf("%s: the route is %s, want %s; or the input was changed", name, got, c.want)
		}
	}
}

func TestRedirectKeepsTheGuardsBeforeAuthentication(t *testing.T) {
	r := guardedRedirect(ir.Redirect{HTTPS: true})
	r.Filters = ir.RouteFilters{ir.FilterRateLimit: &ir.RateLimitRoute{}}
	r.Features = []*ir.Feature{
		{At: "addresses", Addresses: &ir.AddressRules{}}, {At: "perAddress", LocalRateLimit: &ir.LocalRateLimit{PerClientAddress: true}},
		{At: "before", Custom: &ir.CustomFilter{Position: ir.BeforeAuth}}, {Custom: &ir.CustomFilter{}}, {LocalRateLimit: &ir.LocalRateLimit{}},
		{OIDC: &ir.OIDC{}}, {JWT: &ir.JWT{}}, {APIKey: &ir.APIKey{}}, {ExternalAuth: &ir.ExternalAuth{}},
	}
	p, _ := new(Stage).RedirectFirst(passtest.ServedBy(r, clearChain))
	var kept []string
	for _, f := range passtest.OnlyRoute(p).Features {
		kept = append(kept, f.At)
	}
	if !slices.Equal(kept, strings.Fields("addresses perAddress before")) || passtest.OnlyRoute(p).Filters[ir.FilterRateLimit] != nil {
		t.Errorf("kept %q and %v", kept, passtest.OnlyRoute(p).Filters)
	}
}

func TestRedirectFollowsItsChains(t *testing.T) {
	var s Stage
	program := passtest.ServedBy(&ir.Route{Redirect: &ir.Redirect{HTTPS: true}})
	run := func(chain *ir.FilterChain, filters ...*ir.Filter) *ir.Route {
		program.Listeners = []*ir.Listener{{Chains: []*ir.FilterChain{{TLS: chain.TLS, HTTP: &ir.HTTPChain{RouteConfig: "routes", Filters: filters}}}}}
		p, _ := s.RedirectFirst(program)
		return passtest.OnlyRoute(p)
	}
	auth := &ir.Filter{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{}}
	if run(clearChain) != passtest.OnlyRoute(program) {
		t.Error("a redirect without authentication was changed")
	}
	exempt := run(clearChain, auth)
	if strength.AnyAsksEveryClient(ir.GuardsOf(program.Listeners[0].Chains[0], exempt)) || run(clearChain, auth) != exempt {
		t.Error("the AuthService applies, or the result was not cached")
	}
	if run(tlsChain, auth) != passtest.OnlyRoute(program) {
		t.Error("the exemption outlived the clear-text chain")
	}
}
