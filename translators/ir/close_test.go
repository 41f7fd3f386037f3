package ir

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestResponseIsClassifiedByItsCause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		response DirectResponse
		own      bool
		want     Blocking
	}{
		"success":                {DirectResponse{Status: 200}, false, NotBlocked},
		"closed":                 {DirectResponse{Status: 503}, false, FailedClosed},
		"503 of a policy":        {DirectResponse{Status: 503, FromPolicy: true}, false, BlockedByChoice},
		"503 with a body":        {DirectResponse{Status: 503, Body: "later", Reason: ReasonDenied}, false, BlockedByChoice},
		"403 of a route":         {DirectResponse{Status: 403, Reason: ReasonDenied}, false, BlockedByChoice},
		"404 of a Wasm module":   {DirectResponse{Status: 404}, true, BlockedByChoice},
		"400 of a Wasm module":   {DirectResponse{Status: 400}, false, BlockedByChoice},
		"404 of the gateway":     {DirectResponse{Status: 404, Reason: ReasonClearText}, true, NotBlocked},
		"copy of the linker 421": {DirectResponse{Status: 421}, true, NotBlocked},
	} {
		testenv.Equal(t, name, (&Route{Direct: &c.response, Own: c.own}).Blocking(), c.want)
	}
}

func TestFixedResponseKeepsCORSOnlyForAPolicyOrAPreflight(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		route Route
		want  string
	}{
		"plain response":      {Route{CORS: &CORS{}, Direct: &DirectResponse{}}, ""},
		"policy":              {Route{CORS: &CORS{}, Direct: &DirectResponse{FromPolicy: true}}, "cors policy"},
		"policy without CORS": {Route{Direct: &DirectResponse{FromPolicy: true}}, "policy"},
		"preflight":           {Route{CORS: &CORS{}, Direct: &DirectResponse{Replaces: &Route{}}}, "cors"},
	} {
		testenv.Equal(t, name, holding(map[string]bool{"cors": c.route.HasFixedCORS(), "policy": c.route.HasPolicyResponse()}), c.want)
	}
}

func TestReasonIsRestoredOnlyForTheSameResponse(t *testing.T) {
	t.Parallel()
	closed := &DirectResponse{Status: 503, Reason: ReasonDenied}
	for name, c := range map[string]struct{ copied, original, want *DirectResponse }{
		"same":           {&DirectResponse{Status: 503}, closed, closed},
		"other status":   {&DirectResponse{Status: 404}, closed, &DirectResponse{Status: 404}},
		"other body":     {&DirectResponse{Status: 503, Body: "b"}, closed, &DirectResponse{Status: 503, Body: "b"}},
		"now forwards":   {nil, closed, nil},
		"once forwarded": {&DirectResponse{Status: 503}, nil, &DirectResponse{Status: 503}},
	} {
		r := &Route{Direct: c.copied}
		r.Restore(&Route{Direct: c.original})
		testenv.Equal(t, name, r.Direct, c.want)
	}
}

func TestChallengeRouteServesNoOtherPath(t *testing.T) {
	t.Parallel()
	const path = "/.well-known/acme-challenge/"
	challenge := Match{PathKind: PathPrefix, Path: path}
	for name, c := range map[string]struct {
		route Route
		want  bool
	}{
		"fixed response": {Route{Match: challenge}, true},
		"same prefix":    {Route{Match: challenge, Forward: &Forward{PrefixRewrite: new(path)}}, true},
		"other prefix":   {Route{Match: challenge, Forward: &Forward{PrefixRewrite: new("/")}}, false},
		"regex rewrite":  {Route{Match: challenge, Forward: &Forward{RegexRewrite: &RegexRewrite{}}}, false},
		"regex match":    {Route{Match: Match{PathKind: PathRegex, Path: path}}, false},
		"other path":     {Route{Match: Match{PathKind: PathPrefix, Path: "/"}}, false},
	} {
		testenv.Equal(t, name, c.route.IsChallenge(), c.want)
	}
}

func TestClosureCoversItsNamespacesUnlessAuthIsBypassed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		closure Closure
		auth    *ExtAuthzRoute
		want    bool
	}{
		"bypass":          {Closure{}, &ExtAuthzRoute{Disabled: true}, true},
		"excepted bypass": {Closure{ExceptAuthBypass: true}, &ExtAuthzRoute{Disabled: true}, false},
		"only a context":  {Closure{ExceptAuthBypass: true}, &ExtAuthzRoute{}, true},
		"no setting":      {Closure{ExceptAuthBypass: true}, nil, true},
		"own namespace":   {Closure{Namespaces: []string{"shop"}}, nil, true},
		"other namespace": {Closure{Namespaces: []string{"bank"}}, nil, false},
	} {
		testenv.Equal(t, name, c.closure.Covers(&Route{Origins: []Origin{{Namespace: "shop"}}, Filters: RouteFilters{FilterExtAuthz: c.auth}}), c.want)
	}
}

// closedParts names the routes that are closed and the filter chains that are left.
func closedParts(p *Program) (names []string) {
	for r := range AllRoutes(p.RouteConfigs) {
		if r.Rejects() {
			names = append(names, r.Name+" "+string(r.Direct.Reason))
		}
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			names = append(names, "chain "+c.Name)
		}
	}
	return names
}

func TestCloseObjectsClosesTheirRoutesHostsMirrorsAndStreams(t *testing.T) {
	t.Parallel()
	denied := []Origin{{Name: "denied"}}
	routes := []*Route{
		{Name: "own", Origins: denied}, {Name: "redirect"}, {Name: "forward", Forward: &Forward{}},
		{Name: "mirrored", Forward: &Forward{Mirrors: []Mirror{{Origins: denied}}}},
	}
	chains := []*FilterChain{{Name: "http", HTTP: &HTTPChain{}, Origins: denied}, {Name: "denied", TCP: &TCPChain{}, Origins: denied}, {Name: "tcp", TCP: &TCPChain{}}}
	p := &Program{
		Listeners:    []*Listener{{Chains: chains}, {Chains: chains[1:2]}},
		RouteConfigs: []*RouteConfig{routeConfig("r", &VirtualHost{Name: "a", Routes: routes}, &VirtualHost{Name: "b", Origins: denied, Routes: []*Route{{Name: "hosted"}}})},
	}
	var w Rewriter[struct{}]
	first := w.CloseObjects(p, map[Origin]bool{denied[0]: true})
	testenv.Equal(t, "closed", closedParts(first), []string{"own denied", "mirrored denied", "hosted denied", "chain http", "chain tcp"})

	second := w.CloseObjects(p, map[Origin]bool{denied[0]: true})
	testenv.Equal(t, "listeners keep their pointers", SameNodes(first.Listeners, second.Listeners), true)
	testenv.Equal(t, "route configurations keep their pointers", SameNodes(first.RouteConfigs, second.RouteConfigs), true)
	testenv.Equal(t, "other objects change nothing", w.CloseObjects(p, map[Origin]bool{{Name: "other"}: true}) == p, true)
}

func TestCloseOnChainsClosesOnlyTheSelectedRoutes(t *testing.T) {
	t.Parallel()
	guard := []*Feature{{Addresses: &AddressRules{Allow: office}}}
	host := func(routes ...*Route) *VirtualHost { return &VirtualHost{Routes: routes} }
	p := &Program{
		Listeners: []*Listener{{Chains: []*FilterChain{
			{Name: "a", HTTP: &HTTPChain{RouteConfig: "a"}}, {Name: "b", HTTP: &HTTPChain{RouteConfig: "b"}}, {Name: "tcp", TCP: &TCPChain{}},
		}}},
		RouteConfigs: []*RouteConfig{
			routeConfig("a", host(&Route{Name: "guarded", Features: guard}, &Route{Name: "spared", Features: guard})),
			routeConfig("b", host(&Route{Name: "elsewhere", Features: guard})),
		},
	}
	got := new(Rewriter[struct{}]).CloseOnChains(p,
		func(_ *Listener, c *FilterChain) bool { return c.Name != "b" },
		func(_ *FilterChain, _ *VirtualHost, r *Route) bool { return r.Name != "spared" })
	testenv.Equal(t, "closed", closedParts(got), []string{"guarded fail_closed", "chain a", "chain b", "chain tcp"})
}
