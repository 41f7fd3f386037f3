package attach

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDenyRuleIsReportedIfAClientWithoutIdentityPassesIt(t *testing.T) {
	t.Parallel()
	const passes = "a client without an identity passes this rule, because "
	byHeader := []ir.AuthorizationRule{{Headers: []ir.IdentityCondition{{Name: "x-user", Values: []string{"eve"}}}}}
	failsOpen := guardOf("p", "externalAuth", ir.Feature{ExternalAuth: &ir.ExternalAuth{FailOpen: true, ResponseHeaders: []string{"x-user"}}})
	exceptOffice := guardOf("p", "jwt", ir.Feature{JWT: tokenGuard.JWT, SkipFrom: officeRanges})
	for name, c := range map[string]struct {
		login *ir.Feature
		rules ir.Authorization
		want  string
	}{
		"a required token":  {tokenGuard, ir.Authorization{Deny: adminRule}, ""},
		"an optional token": {optionalToken, ir.Authorization{Deny: adminRule}, passes + "spec.jwt of RoutePolicy/app/p is optional"},
		"failOpen":          {failsOpen, ir.Authorization{Deny: byHeader}, passes + "spec.externalAuth of RoutePolicy/app/p has failOpen"},
		"exempt clients": {exceptOffice, ir.Authorization{Deny: adminRule},
			passes + "spec.jwt of RoutePolicy/app/p is skipped for the clients of skipAuthenticationFrom"},
		"allow needs an identity": {optionalToken, ir.Authorization{Deny: adminRule, Allow: adminRule}, ""},
		"allow needs an address": {optionalToken, ir.Authorization{Deny: adminRule, Allow: officeRule},
			passes + "spec.jwt of RoutePolicy/app/p is optional"},
	} {
		t.Run(name, func(t *testing.T) {
			rules := layerWith(levelRoute, "p", c.login, guardOf("p", "authorization", ir.Feature{Authorization: &c.rules}))
			a := passWith(rules.Origin).withGuards(forwarding(ir.PathPrefix, "/", httpRef), []layer{rules})
			wantMessages(t, a.diagnostics, c.want)
		})
	}
}

func TestClaimsThatShareAHeaderAreReported(t *testing.T) {
	t.Parallel()
	const conflict = "spec.jwt of RoutePolicy/app/p copies the claim email to the header x-user, which also gets the claim sub; "
	sub, email := ir.ClaimHeader{Claim: "sub", Header: "X-User"}, ir.ClaimHeader{Claim: "email", Header: "x-user"}
	copies := func(claims ...ir.ClaimHeader) ir.JWTProvider { return ir.JWTProvider{ClaimsToHeaders: claims} }
	jwt := func(providers ...ir.JWTProvider) *ir.Feature {
		return guardOf("p", "jwt", ir.Feature{JWT: &ir.JWT{Providers: providers}})
	}
	untrusted := jwt(copies(sub, email))
	untrusted.Origins[0].Namespace = "other"
	for name, c := range map[string]struct {
		guards []*ir.Feature
		want   string
	}{
		"one provider":               {[]*ir.Feature{jwt(copies(sub, email))}, conflict + "a token with different values in them gets 403"},
		"two guards":                 {[]*ir.Feature{jwt(copies(sub)), jwt(copies(email))}, conflict + "only the claim email counts"},
		"two guards with one claim":  {[]*ir.Feature{jwt(copies(sub)), jwt(copies(sub))}, ""},
		"alternative providers":      {[]*ir.Feature{jwt(copies(sub), copies(email))}, ""},
		"a guard that no rule reads": {[]*ir.Feature{tokenGuard, untrusted}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := layerWith(levelRoute, "p", append(c.guards, adminsGuard)...)
			wantMessages(t, passWith(l.Origin).withGuards(forwarding(ir.PathPrefix, "/", httpRef), []layer{l}).diagnostics, c.want)
		})
	}
}

func TestAuthorizationTrustsThePlatformAndWiderParents(t *testing.T) {
	t.Parallel()
	in := func(namespace string, at level, features ...*ir.Feature) layer {
		origin := policyRef("p")
		origin.Namespace = namespace
		var own []*ir.Feature
		for _, f := range features {
			f = new(*f)
			f.Origins = []ir.Origin{origin}
			own = append(own, f)
		}
		l := layerWith(at, "p", own...)
		l.Origin.Ref = origin
		return l
	}
	rules := in("app", levelRoute, adminsGuard)
	for name, c := range map[string]struct {
		login, rules layer
		want         string // the namespaces of the trusted policies
	}{
		"the rule's own namespace":       {in("app", levelHost, tokenGuard), rules, ""},
		"the route's Gateway":            {in("infra", levelHost, tokenGuard, passwordGuard), rules, "infra"},
		"the platform's selector":        {in("platform", levelNamespace, tokenGuard), rules, "platform"},
		"a member of the canary group":   {in("team", levelSplit, tokenGuard), rules, ""},
		"a ListenerSet below the rule":   {in("team", levelHost, tokenGuard), in("app", levelGateway, adminsGuard), ""},
		"a parent, for the platform":     {in("infra", levelHost, tokenGuard), in("platform", levelRoute, adminsGuard), ""},
		"another policy than the parent": {in("team", levelRoute, tokenGuard), in("app", levelHost, adminsGuard), ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPass()
			p.IsPlatform = func(namespace string) bool { return namespace == "platform" }
			a := &attachedRoute{route: &ir.Route{Features: []*ir.Feature{nil}}, layers: []layer{c.login, c.rules}}
			a.addGuards()
			var got []string
			for _, o := range p.trustedOrigins(a, c.rules.Guards[0].Feature) {
				got = append(got, o.Namespace)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("the rules trust %q, want %q", got, c.want)
			}
		})
	}
	if new(Stage).isPlatform("platform") {
		t.Error("a stage without IsPlatform has a platform namespace")
	}
}

func TestAuthorizationWithoutALoginClosesItsRoute(t *testing.T) {
	t.Parallel()
	forwards := forwarding(ir.PathPrefix, "/", httpRef)
	redirectTo := func(to ir.Redirect) *ir.Route { return &ir.Route{Redirect: &to, Origins: forwards.Origins} }
	for name, c := range map[string]struct {
		route           *ir.Route
		preview, closed bool
	}{
		"a backend":            {route: forwards, closed: true},
		"a preview":            {route: forwards, preview: true},
		"a redirect to HTTPS":  {route: redirectTo(ir.Redirect{HTTPS: true})},
		"a redirect to a page": {route: redirectTo(ir.Redirect{HTTPS: true, Host: "docs.test", Path: "/secret"}), closed: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPass()
			p.Preview = c.preview
			a := p.withGuards(c.route, []layer{layerWith(levelRoute, "p", adminsGuard)})
			if a.route.Rejects() != c.closed || (len(a.diagnostics) == 1) != c.closed {
				t.Errorf("got the response %+v and %v, want closed: %t", a.route.Direct, a.diagnostics, c.closed)
			}
		})
	}
}
