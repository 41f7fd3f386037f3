package layout

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func httpsRedirect(path string) *ir.Route {
	return &ir.Route{
		Name:     "insecure-redirect",
		Role:     ir.RoleRedirect,
		Own:      true,
		Match:    ir.Match{PathKind: ir.PathPrefix, Path: path},
		Redirect: &ir.Redirect{HTTPS: true, Code: 301},
	}
}

func TestOnlyCoveredRedirectsOfTheLinkerAreRemoved(t *testing.T) {
	t.Parallel()
	header := ir.HeaderChanges{Remove: []string{"x-debug"}}
	insecure := []ir.ValueMatch{{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https", Invert: true}}
	type row struct {
		// edit changes both of two equal redirects.
		edit func(*ir.Route)
		want int
	}
	runRows(t, map[string]row{
		"plain redirects":           {func(*ir.Route) {}, 1},
		"a condition on the scheme": {func(r *ir.Route) { r.Match.Headers = insecure }, 1},
		"a user's redirect":         {func(r *ir.Route) { r.Role = ir.RoleRule }, 2},
		"one rule's redirect":       {func(r *ir.Route) { r.Role = ir.RoleRuleRedirect }, 2},
		"CORS":                      {func(r *ir.Route) { r.CORS = &ir.CORS{} }, 2},
		"a guard":                   {func(r *ir.Route) { r.Features = []*ir.Feature{{}} }, 2},
		"request headers":           {func(r *ir.Route) { r.RequestHeaders = header }, 2},
		"response headers":          {func(r *ir.Route) { r.ResponseHeaders = header }, 2},
		"a regular expression":      {func(r *ir.Route) { r.Match.PathKind = ir.PathRegex }, 2},
		"a path that Envoy rejects": {func(r *ir.Route) { r.Match.Path = "/a?b" }, 2},
		"a fraction":                {func(r *ir.Route) { r.Match.Fraction = &ir.Fraction{Numerator: 1, Denominator: 100} }, 2},
		"a query":                   {func(r *ir.Route) { r.Match.Query = []ir.ValueMatch{{Name: "q", Kind: ir.ValuePresent}} }, 2},
	}, func(t *testing.T, c row) {
		v := virtualHost("a.test", edited(httpsRedirect("/a"), c.edit), edited(httpsRedirect("/a"), c.edit))
		testenv.Equal(t, "result", len(withoutCoveredRedirects(v).Routes), c.want)
	})
}

func TestWiderRedirectCoversTheOthersInAnyOrder(t *testing.T) {
	t.Parallel()
	v := virtualHost("a.test", httpsRedirect("/a"), httpsRedirect("/b"), httpsRedirect("/a/1"))
	testenv.Equal(t, "result", withoutCoveredRedirects(v).Routes, v.Routes[:2])
}

func TestSameResponsesIgnoresOnlyTheOriginsOfPlainRedirects(t *testing.T) {
	t.Parallel()
	type row struct {
		edit func(*ir.Route)
		want bool
	}
	runRows(t, map[string]row{
		"origins":     {func(r *ir.Route) { r.Origins = []ir.Origin{{Name: "other"}} }, true},
		"status":      {func(r *ir.Route) { r.Redirect = &ir.Redirect{HTTPS: true, Code: 308} }, false},
		"query":       {func(r *ir.Route) { r.Match.Query = []ir.ValueMatch{{Name: "q", Kind: ir.ValuePresent}} }, false},
		"path kind":   {func(r *ir.Route) { r.Match.PathKind = ir.PathExact }, false},
		"path":        {func(r *ir.Route) { r.Match.Path = "/b" }, false},
		"letter case": {func(r *ir.Route) { r.Match.IgnoreCase = true }, false},
		"scheme":      {func(r *ir.Route) { r.Match.Headers = []ir.ValueMatch{{Name: "x-forwarded-proto", Kind: ir.ValueExact}} }, false},
	}, func(t *testing.T, c row) {
		a, b := httpsRedirect("/a"), edited(httpsRedirect("/a"), c.edit)
		testenv.Equal(t, "result", []bool{sameResponses(a, b), sameResponses(b, a)}, []bool{c.want, c.want})
	})
}

func TestHostsShareOnlyEqualRedirects(t *testing.T) {
	t.Parallel()
	plain := virtualHost("b.test", httpsRedirect("/"))
	ignoringCase := edited(httpsRedirect("/"), func(r *ir.Route) { r.Match.IgnoreCase = true })
	tenants := tenancy.New(tenancy.Enforce, nil, []*tenancy.Tenant{{Name: "shop", Hosts: []string{"b.test"}}})
	shared, apart := []string{"a.test b.test: insecure-redirect"}, []string{"a.test: insecure-redirect", "b.test: insecure-redirect"}
	type row struct {
		second  *ir.VirtualHost
		tenants *tenancy.Grants
		want    []string
	}
	runRows(t, map[string]row{
		"equal":               {plain, nil, shared},
		"another HTTP/3 port": {edited(plain, func(v *ir.VirtualHost) { v.HTTP3Port = 443 }), nil, apart},
		"another match":       {virtualHost("b.test", ignoringCase), nil, apart},
		"a tenant's host":     {plain, tenants, apart},
	}, func(t *testing.T, c row) {
		var l Layout
		l.SeparateTenants(c.tenants)
		got := l.Apply(programOf(config("c", virtualHost("a.test", httpsRedirect("/")), c.second)))
		testenv.Equal(t, "result", describeHosts(got.RouteConfigs[0].VirtualHosts), c.want)
	})
}
