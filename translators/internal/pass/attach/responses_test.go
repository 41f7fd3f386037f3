package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRedirectPathAppliesOnlyToAFilterWithoutAPath(t *testing.T) {
	t.Parallel()
	ofPolicy, own := &ir.RegexRewrite{Pattern: "/old", Substitution: "/new"}, &ir.RegexRewrite{Pattern: "/own"}
	redirect := func(to ir.Redirect, origin ir.Origin) *ir.Route {
		return &ir.Route{Redirect: &to, Origins: []ir.Origin{origin}}
	}
	plain := redirect(ir.Redirect{}, httpRef)
	for name, c := range map[string]struct {
		route *ir.Route
		level level
		want  *ir.RegexRewrite
	}{
		"no path":                {plain, levelRoute, ofPolicy},
		"the policy of a canary": {plain, levelSplit, nil},
		"the gateway's own":      {with(plain, func(r *ir.Route) { r.Own = true }), levelRoute, nil},
		"a Mapping":              {redirect(ir.Redirect{}, mappingRef), levelRoute, nil},
		"a new prefix":           {redirect(ir.Redirect{PrefixRewrite: new("/")}, httpRef), levelRoute, nil},
		"its own pattern":        {redirect(ir.Redirect{RegexRewrite: own}, httpRef), levelRoute, own},
	} {
		t.Run(name, func(t *testing.T) {
			layers := []layer{settingsLayer(c.level, "p", ir.TrafficSettings{Redirect: ofPolicy}), settingsLayer(levelRule, "log", ir.TrafficSettings{LogLevel: new("Off")})}
			if got := newPass().attach(c.route, layers, layers).route.Redirect.RegexRewrite; got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestPolicyWhoseSettingsFitNoneOfItsRoutesIsReported(t *testing.T) {
	t.Parallel()
	const needsBackend = "globalRateLimit and traffic settings other than response, redirect, responseHeaders, errorPages, accessLog and the cors " +
		"of a response have no effect, because the policy's routes redirect or respond directly"
	const needsRedirect = "has no effect, because none of the policy's routes has a RequestRedirect filter without a path"
	backend := forwarding(ir.PathPrefix, "/", httpRef)
	redirect := &ir.Route{Redirect: &ir.Redirect{}, Origins: backend.Origins}
	page := responding(backend, ir.DirectResponse{Status: 200, FromPolicy: true})
	timeout, cors, path := ir.TrafficSettings{TimeoutMillis: new(int64(5))}, ir.TrafficSettings{CORS: &ir.CORS{}}, ir.TrafficSettings{Redirect: &ir.RegexRewrite{}}
	for name, c := range map[string]struct {
		settings ir.TrafficSettings
		level    level
		routes   []*ir.Route
		want     string
	}{
		"a timeout on a redirect":      {timeout, levelRoute, []*ir.Route{redirect}, needsBackend},
		"a second route has a backend": {timeout, levelRoute, []*ir.Route{redirect, backend}, ""},
		"a closed route":               {timeout, levelRoute, []*ir.Route{backend.Closed(503, false)}, ""},
		"the Gateway's timeout":        {timeout, levelHost, []*ir.Route{redirect}, ""},
		"a canary's timeout":           {timeout, levelSplit, []*ir.Route{redirect}, ""},
		"cors on a redirect":           {cors, levelRoute, []*ir.Route{redirect}, needsBackend},
		"a second route responds":      {cors, levelRoute, []*ir.Route{redirect, page}, ""},
		"a redirect path on a backend": {path, levelRoute, []*ir.Route{backend}, needsRedirect},
		"a canary's redirect path":     {path, levelSplit, []*ir.Route{backend}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPass()
			p.routes = map[routeKey]*attachedRoute{}
			layers := []layer{settingsLayer(c.level, "p", c.settings)}
			for _, r := range c.routes {
				p.routes[routeKey{route: r}] = &attachedRoute{route: r, layers: layers}
			}
			p.reportRedirectsOnly()
			p.reportUnusedRedirects()
			wantMessages(t, p.result.Diagnostics, c.want)
		})
	}
}

func TestRoutesThatGetTheResponseOfAPolicy(t *testing.T) {
	t.Parallel()
	backend := forwarding(ir.PathPrefix, "/", httpRef)
	for name, c := range map[string]struct {
		route  *ir.Route
		level  level
		status uint32
		want   bool
	}{
		"a backend":                   {backend, levelRoute, 503, true},
		"a rule without a backend":    {responding(backend, ir.DirectResponse{Status: 500, Reason: ir.ReasonNoBackend}), levelRoute, 503, true},
		"a closed route":              {backend.Closed(503, false), levelRoute, 200, false},
		"a challenge":                 {forwarding(ir.PathExact, challengePath, httpRef), levelRoute, 503, false},
		"the diagnostics route":       {with(forwarding(ir.PathPrefix, "/", refTo(v3alpha1.KindModule, "ambassador")), func(r *ir.Route) { r.Role = ir.RoleDiagnostics }), levelHost, 503, false},
		"a canary's 403":              {backend, levelSplit, 403, true},
		"a canary's maintenance page": {backend, levelSplit, 503, false},
		"a 403 of the port's owner":   {backend, levelPortHost, 403, false},
	} {
		t.Run(name, func(t *testing.T) {
			response := &ir.Route{Direct: &ir.DirectResponse{Status: c.status, FromPolicy: true}}
			layers := []layer{settingsLayer(c.level, "p", ir.TrafficSettings{Response: response})}
			if got := newPass().attach(c.route, layers, layers).route.HasPolicyResponse(); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestChallengeKeepsItsPathUnderARewrite(t *testing.T) {
	t.Parallel()
	layers := []layer{settingsLayer(levelRoute, "p", ir.TrafficSettings{Rewrite: &ir.RegexRewrite{Pattern: ".*", Substitution: "/admin"}})}
	for path, want := range map[string]bool{challengePath: false, "/cart": true} {
		if got := newPass().attach(forwarding(ir.PathExact, path, httpRef), layers, layers).route.Forward.RegexRewrite != nil; got != want {
			t.Errorf("%s is rewritten: %t, want %t", path, got, want)
		}
	}
}

func TestRouteKeepsItsOwnCORSAndErrorPagesWithAResponse(t *testing.T) {
	t.Parallel()
	r := forwarding(ir.PathPrefix, "/", httpRef)
	r.CORS = &ir.CORS{Methods: "GET"}
	r.Filters = ir.RouteFilters{ir.FilterCustomResponse: &ir.ErrorResponses{}}
	response := &ir.Route{Direct: &ir.DirectResponse{Status: 200, FromPolicy: true}}
	layers := []layer{settingsLayer(levelRoute, "p", ir.TrafficSettings{Response: response, CORS: &ir.CORS{Methods: "PUT"}, ErrorPages: &ir.ErrorResponses{}})}
	got := newPass().attach(r, layers, layers).route
	source, _ := got.Sources.Of("errorPages")
	if got.CORS != r.CORS || source.Object == policyRef("p") {
		t.Errorf("got the CORS policy %+v, and the error pages of %s", got.CORS, source.Object)
	}
}

func TestLogLevelOutlastsANarrowerPolicyWithOtherSettings(t *testing.T) {
	t.Parallel()
	layers := []layer{settingsLayer(levelHost, "log", ir.TrafficSettings{LogLevel: new("Off")}), settingsLayer(levelRoute, "p", ir.TrafficSettings{TimeoutMillis: new(int64(5))})}
	if got := newPass().attach(forwarding(ir.PathPrefix, "/", httpRef), layers, layers).route.LogLevel; got != "Off" {
		t.Errorf("got the log level %q", got)
	}
}

func TestErrorPageDoesNotReplaceTheBodyOfAResponse(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]int{"": 1, "Back at noon": 0} {
		r := responding(forwarding(ir.PathPrefix, "/", httpRef), ir.DirectResponse{Status: 503, Body: body})
		layers := []layer{settingsLayer(levelHost, "p", ir.TrafficSettings{ErrorPages: &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 503}}}})}
		if got := newPass().attach(r, layers, layers).route.Filters[ir.FilterCustomResponse].(*ir.ErrorResponses).Rules; len(got) != want {
			t.Errorf("with the body %q, got the pages %v, want %d", body, got, want)
		}
	}
}
