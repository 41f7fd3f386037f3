package effective

import (
	"cmp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// sharedTenant knows every object but "removed". The namespaces shop and cart belong to one tenant.
type sharedTenant struct{}

func (sharedTenant) Object(ref snapshot.Ref) *snapshot.Object {
	if ref.Name == "removed" {
		return nil
	}
	return &snapshot.Object{Ref: ref}
}

func (sharedTenant) Tenant(namespace string) string {
	return map[string]string{"shop": "t", "cart": "t"}[namespace]
}

func (sharedTenant) Platform(string) bool { return false }
func (sharedTenant) Confined(string) bool { return false }

func successorTracker() *Tracker {
	tracker := NewTracker()
	tracker.Owners = sharedTenant{}
	tracker.TrackSuccessors(true)
	return tracker
}

func takesFrom(t *testing.T, tracker *Tracker, p *ir.Program, o *snapshot.Object) string {
	t.Helper()
	routes, _ := inputsOf(t, tracker, p, o)
	var names []string
	for _, r := range routes {
		for _, other := range r.TakesFrom {
			names = append(names, other.Name+"@"+other.Host)
		}
	}
	return strings.Join(names, " ")
}

// foreign returns a route of the Mapping with an ID such as "bank/a".
func foreign(id, path string, conditions ...ir.ValueMatch) *ir.Route {
	return ownedBy(objecttest.WithSpec(v3alpha1.KindMapping, id, nil), forward(path, conditions...))
}

func TestRouteTakesFromTheLaterRoutesOfOtherOwners(t *testing.T) {
	t.Parallel()
	get, put := ir.ValueMatch{Name: ":method", Kind: ir.ValueExact, Value: "GET"}, ir.ValueMatch{Name: ":method", Kind: ir.ValueExact, Value: "PUT"}
	notPut, anyCase := put, put
	notPut.Invert = true
	anyCase.IgnoreCase = true
	anyCase.Value = "get"
	a, suffix := authority(ir.ValueExact, "a.test"), authority(ir.ValueSuffix, ".test")
	notA := a
	notA.Invert = true
	canary, response, exact := foreign("bank/canary", "/"), foreign("bank/response", "/"), foreign("bank/exact", "/")
	canary.Match.Fraction = &ir.Fraction{Numerator: 5, Denominator: 100}
	response.Own = true
	response.Forward = nil
	exact.Match.PathKind = ir.PathExact
	own := forward("/a")
	for name, c := range map[string]struct {
		routes []*ir.Route
		want   string
	}{
		"up to the first that covers": {[]*ir.Route{own, foreign("bank/a", "/a/b"), canary, foreign("bank/b", "/"), foreign("bank/c", "/")}, "a@* b@* canary@*"},
		"shadowed":                    {[]*ir.Route{foreign("bank/a", "/"), own, foreign("bank/b", "/")}, ""},
		"behind its own route":        {[]*ir.Route{forward("/a", get), own, foreign("bank/b", "/")}, "b@* b@*"},
		"other path":                  {[]*ir.Route{own, exact}, ""},
		"same tenant":                 {[]*ir.Route{own, foreign("cart/a", "/")}, ""},
		"unknown object":              {[]*ir.Route{own, foreign("bank/removed", "/")}, ""},
		"gateway's routes":            {[]*ir.Route{own, response, {Match: own.Match}, foreign("bank/b", "/")}, "b@*"},
		"same method":                 {[]*ir.Route{forward("/", get), foreign("bank/a", "/", get)}, "a@*"},
		"other method":                {[]*ir.Route{forward("/", get), foreign("bank/a", "/", put)}, ""},
		"inverted method":             {[]*ir.Route{forward("/", get), foreign("bank/a", "/", notPut)}, "a@*"},
		"method in any case":          {[]*ir.Route{forward("/", get), foreign("bank/a", "/", anyCase)}, "a@*"},
		"name from a wildcard":        {[]*ir.Route{forward("/", a), foreign("bank/a", "/", suffix)}, "a@a.test"},
		"wildcard from a name":        {[]*ir.Route{forward("/", suffix), foreign("bank/a", "/a", a), foreign("bank/b", "/", authority(ir.ValueExact, "b.example"))}, "a@*.test"},
		"wildcard yields the name":    {[]*ir.Route{forward("/", notA), foreign("bank/a", "/", a)}, ""},
		"earlier wildcard yields":     {[]*ir.Route{foreign("bank/a", "/", notA), forward("/", a)}, "a@a.test"},
	} {
		testenv.Equal(t, name, takesFrom(t, successorTracker(), program(virtualHostOf("*", c.routes...)), mapping), c.want)
	}
	untenanted := objecttest.WithSpec(v3alpha1.KindMapping, "bank/a", nil)
	p := program(virtualHostOf("*", foreign("bank/a", "/"), foreign("bank/b", "/")))
	testenv.Equal(t, "same namespace", takesFrom(t, successorTracker(), p, untenanted), "")
}

func TestRouteTakesFromAWiderHostOnlyIfItsObjectMakesTheNarrowOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		origins        []ir.Origin
		listener, want string
	}{
		"own host":           {[]ir.Origin{mapping.Ref}, "", "wide@*"},
		"host of another":    {nil, "", ""},
		"Gateway's listener": {[]ir.Origin{mapping.Ref}, "l", ""},
	} {
		wide, narrow := foreign("bank/wide", "/"), virtualHostOf("a.test", forward("/"))
		narrow.Origins = c.origins
		narrow.Listener = c.listener
		tracker := successorTracker()
		tracker.SetFragments(wide.Origins[0], &ir.Fragments{Routes: []*ir.RouteFragment{
			{Route: wide, Hosts: ir.HostPattern{Kind: ir.HostRegex, Value: "a.*"}}, {Route: wide, Hosts: ir.HostPattern{Value: "*"}},
		}})
		testenv.Equal(t, name, takesFrom(t, tracker, program(virtualHostOf("*", wide), narrow), mapping), c.want)
	}
}

func TestRouteTakesFromARivalThatTheLinkerDropped(t *testing.T) {
	t.Parallel()
	rival := foreign("bank/rival", "/")
	for name, c := range map[string]struct {
		own, other ir.RouteFragment
		want       string
	}{
		"same group":       {ir.RouteFragment{Group: "g"}, ir.RouteFragment{Group: "g"}, "rival@"},
		"no group":         {ir.RouteFragment{}, ir.RouteFragment{}, ""},
		"mirror":           {ir.RouteFragment{Group: "g"}, ir.RouteFragment{Group: "g", Shadow: true}, ""},
		"gateway's route":  {ir.RouteFragment{Group: "g"}, ir.RouteFragment{Group: "g", Route: &ir.Route{Own: true}}, ""},
		"own Gateway rule": {ir.RouteFragment{Group: "g", Section: "s"}, ir.RouteFragment{Group: "g"}, ""},
	} {
		c.own.Route = forward("/")
		c.other.Route = cmp.Or(c.other.Route, rival)
		tracker := successorTracker()
		tracker.SetFragments(mapping.Ref, &ir.Fragments{Routes: []*ir.RouteFragment{&c.own}})
		tracker.SetFragments(rival.Origins[0], &ir.Fragments{Routes: []*ir.RouteFragment{&c.other}})
		testenv.Equal(t, name, takesFrom(t, tracker, program(virtualHostOf("*", c.own.Route)), mapping), c.want)
	}
}

func TestStreamTakesFromTheNextWiderServerName(t *testing.T) {
	t.Parallel()
	chain := func(name string, o ir.Origin) *ir.FilterChain {
		return &ir.FilterChain{Name: name, Match: ir.ChainMatch{ServerNames: []string{name}}, TCP: &ir.TCPChain{}, Origins: []ir.Origin{o}}
	}
	other := func(name string) ir.Origin { return ir.Origin{Namespace: "bank", Name: name} }
	served := func(chains ...*ir.FilterChain) *ir.Program {
		return &ir.Program{Listeners: []*ir.Listener{{Chains: chains}}}
	}
	own, https := chain("a.b.c.test", tcpMapping.Ref), chain("*.b.c.test", other("https"))
	https.TCP = nil
	tracker := successorTracker()
	testenv.Equal(t, "alone", takesFrom(t, tracker, served(own), tcpMapping), "")
	p := served(own, https, chain("*.test", other("next")), chain("*", other("last")))
	testenv.Equal(t, "wider names", takesFrom(t, tracker, p, tcpMapping), "next@*.test")

	testenv.Equal(t, "turned on again", tracker.TrackSuccessors(true), false)
	tracker.TrackSuccessors(false)
	tracker.TrackSuccessors(true)
	testenv.Equal(t, "after a pause", takesFrom(t, tracker, p, tcpMapping), "next@*.test")

	for _, sni := range []string{"", "a.b.c.test", "other.test"} {
		fragments := &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{SNI: sni}}}
		tracker.SetFragments(tcpMapping.Ref, fragments)
		tracker.SetFragments(other("rival"), fragments)
		testenv.Equal(t, "rival for "+sni, strings.Contains(takesFrom(t, tracker, served(own), tcpMapping), "rival"), sni != "other.test")
	}
}
