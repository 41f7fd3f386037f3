package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func loginWith(change func(*ir.OIDC)) *ir.Feature {
	config := &ir.OIDC{AuthorizationURL: "https://id.test/authorize", Token: ir.Service{URL: "https://id.test/token"}, ClientID: "shop"}
	if change != nil {
		change(config)
	}
	return guardOf("p", "oidc", ir.Feature{OIDC: config})
}

func TestLoginsOfARouteNeedTheirOwnSessionAndCallback(t *testing.T) {
	t.Parallel()
	withOwnCallback := func(change func(*ir.OIDC)) *ir.Feature {
		f := loginWith(change)
		f.OIDC.RedirectPath = "/back"
		return f
	}
	exceptOffice := loginWith(nil)
	exceptOffice.SkipFrom = officeRanges
	for name, c := range map[string]struct {
		narrower *ir.Feature
		warnings int
	}{
		"an equal login runs once":  {loginWith(nil), 0},
		"other exempt clients":      {exceptOffice, 1},
		"the same callback":         {loginWith(func(o *ir.OIDC) { o.ClientID = "admin" }), 1},
		"the same session":          {withOwnCallback(nil), 1},
		"another authorization URL": {withOwnCallback(func(o *ir.OIDC) { o.AuthorizationURL += "2" }), 0},
		"another token URL":         {withOwnCallback(func(o *ir.OIDC) { o.Token.URL += "2" }), 0},
		"another client":            {withOwnCallback(func(o *ir.OIDC) { o.ClientID = "admin" }), 0},
		"another client secret":     {withOwnCallback(func(o *ir.OIDC) { o.ClientSecret.Name = "other" }), 0},
		"another cookie domain":     {withOwnCallback(func(o *ir.OIDC) { o.CookieDomain = "shop.test" }), 0},
		"another scope":             {withOwnCallback(func(o *ir.OIDC) { o.Scopes = []string{"email"} }), 0},
		"another issuer":            {withOwnCallback(func(o *ir.OIDC) { o.Discovery = &ir.OIDCDiscovery{Issuer: ir.Service{URL: "https://id.test"}} }), 0},
	} {
		t.Run(name, func(t *testing.T) {
			a := &attachedRoute{route: forwarding(ir.PathPrefix, "/").WithFeatures(allowGuard, loginWith(nil), c.narrower, limitGuard)}
			passWith(policy("p").Origin).checkLogins(a)
			if len(a.diagnostics) != c.warnings {
				t.Errorf("got %v, want %d warnings", a.diagnostics, c.warnings)
			}
		})
	}
}

func TestCallbackAndLogoutMustReachTheirLogin(t *testing.T) {
	t.Parallel()
	unreachable := func(path string) string { return "a GET request for " + path + " reaches no route with this login" }
	login := loginWith(func(o *ir.OIDC) { o.RedirectPath = "/auth/back" })
	otherClient := loginWith(func(o *ir.OIDC) { *o = ir.OIDC{ClientID: "admin", RedirectPath: "/auth/back"} })
	logout := loginWith(func(o *ir.OIDC) { o.LogoutPath = "/bye" })
	endSession := loginWith(func(o *ir.OIDC) { *o = ir.OIDC{RedirectPath: "/back", EndSessionURL: "https://id.test/end"} })
	prefix := func(path string, features ...*ir.Feature) *ir.Route {
		return forwarding(ir.PathPrefix, path).WithFeatures(features...)
	}
	callbackIf := func(h ir.ValueMatch) []*ir.Route {
		return []*ir.Route{with(prefix("/auth", login), func(r *ir.Route) { r.Match.Headers = []ir.ValueMatch{h} })}
	}
	regex := func(pattern string) []*ir.Route {
		return []*ir.Route{forwarding(ir.PathRegex, pattern).WithFeatures(login)}
	}
	missing := unreachable("/auth/back")
	for name, c := range map[string]struct {
		routes []*ir.Route
		want   string
	}{
		"another route with the login":   {[]*ir.Route{prefix("/app", login), prefix("/auth", allowGuard, login)}, ""},
		"one warning for two routes":     {[]*ir.Route{prefix("/app", login), prefix("/cart", login)}, missing},
		"a route with another session":   {[]*ir.Route{prefix("/app", login), prefix("/auth", otherClient)}, missing},
		"an earlier route without login": {[]*ir.Route{prefix("/auth"), prefix("/", login)}, missing},
		"a matching regular expression":  {regex("(?i)/auth/.*"), ""},
		"another regular expression":     {regex("(?i)/app/.*"), missing},
		"only GET":                       {callbackIf(exactly(":method", "GET")), ""},
		"only POST":                      {callbackIf(exactly(":method", "POST")), missing},
		"all methods but GET":            {callbackIf(inverted(exactly(":method", "GET"))), missing},
		"a pattern for the method":       {callbackIf(ir.ValueMatch{Name: ":method", Kind: ir.ValueRegex, Value: "GET|POST"}), ""},
		"another header":                 {callbackIf(exactly("x-version", "2")), ""},
		"a logout path without a route":  {[]*ir.Route{prefix("/app", logout)}, unreachable("/bye")},
		"a logout path with a route":     {[]*ir.Route{prefix("/", logout)}, ""},
		"the default logout path":        {[]*ir.Route{forwarding(ir.PathExact, "/back").WithFeatures(endSession)}, unreachable("/oauth2/logout")},
	} {
		t.Run(name, func(t *testing.T) {
			l := &attachedList{routes: c.routes}
			passWith(policy("p").Origin).checkLoginPaths(l)
			wantMessages(t, l.diagnostics, c.want)
		})
	}
}

func TestCookieDomainMustContainTheHost(t *testing.T) {
	t.Parallel()
	login := loginWith(func(o *ir.OIDC) { o.CookieDomain = "shop.test" })
	for host, want := range map[string]string{
		"shop.test:8443": "",
		"www.shop.test":  "",
		"*.test":         "",
		"myshop.test":    "myshop.test is not in the domain shop.test, so browsers reject the session's cookies",
	} {
		t.Run(host, func(t *testing.T) {
			p := passWith(policy("p").Origin)
			l := &attachedList{routes: []*ir.Route{forwarding(ir.PathPrefix, "/app").WithFeatures(login), forwarding(ir.PathPrefix, "/").WithFeatures(login)}}
			p.checkLoginPaths(l)
			if len(l.withCookieDomain) != 1 {
				t.Fatalf("the login is listed %d times", len(l.withCookieDomain))
			}
			wantMessages(t, p.checkCookieDomain(l.withCookieDomain[0], &ir.VirtualHost{Domains: []string{host}}), want)
		})
	}
}
