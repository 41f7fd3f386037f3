package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHTTPRouteThatReachesTheGuardedPodsOfAGRPCRouteIsReported(t *testing.T) {
	t.Parallel()
	grpcRef := refTo(api.KindGRPCRoute, "cart")
	lacks := func(backend string) string {
		return "the route reaches " + backend + " without the basicAuth guard that GRPCRoute/app/cart has on the same host"
	}
	service := func(name, selector string) *snapshot.Object {
		return &snapshot.Object{Ref: refTo(snapshot.KindService, name), Raw: []byte(`{"spec": {"selector": {` + selector + `}}}`)}
	}
	objects := passWith(&snapshot.Object{Ref: grpcRef}, service("web", `"app": "web", "tier": "api"`), service("all", `"app": "web"`),
		service("stable", `"app": "web", "tier": "api", "track": "stable"`), service("blog", `"app": "blog"`), service("manual", "")).snapshot
	clusters := []*ir.Cluster{{Name: "external", Host: "web.test"}, {Name: "foreign", Namespace: "other", Service: "web"}}
	for _, name := range []string{"all", "blog", "manual", "stable", "web"} {
		clusters = ir.Insert(clusters, &ir.Cluster{Name: name, Namespace: "app", Service: name})
	}
	to := func(origin ir.Origin, cluster string, features ...*ir.Feature) *ir.Route {
		r := forwarding(ir.PathPrefix, "/", origin).WithFeatures(features...)
		r.Forward.Clusters = []ir.WeightedCluster{{Cluster: cluster}}
		return r
	}
	guarded := to(grpcRef, "web", passwordGuard)
	for name, c := range map[string]struct {
		grpc, http *ir.Route
		want       string
	}{
		"the same Service":             {guarded, to(httpRef, "web"), lacks("Service app/web")},
		"a Service without a selector": {to(grpcRef, "manual", passwordGuard), to(httpRef, "manual"), lacks("Service app/manual")},
		"a wider selector":             {guarded, to(httpRef, "all"), lacks("the pods of Service app/web through Service all")},
		"a narrower selector":          {guarded, to(httpRef, "stable"), lacks("the pods of Service app/web through Service stable")},
		"other pods":                   {guarded, to(httpRef, "blog"), ""},
		"unknown pods":                 {guarded, to(httpRef, "manual"), ""},
		"another namespace":            {guarded, to(httpRef, "foreign"), ""},
		"a missing cluster":            {guarded, to(httpRef, "missing"), ""},
		"no Service":                   {to(grpcRef, "external", passwordGuard), to(httpRef, "external"), ""},
		"an equal guard":               {guarded, to(httpRef, "web", guardOf("q", "basicAuth", *passwordGuard)), ""},
		"another login": {guarded, to(httpRef, "web", guardOf("q", "basicAuth", ir.Feature{BasicAuth: &ir.BasicAuth{Realm: "other"}}), limitGuard),
			"the route reaches Service app/web without the basicAuth guard that HTTPRoute/app/r has on the same host\n" + lacks("Service app/web")},
		"exempt clients": {guarded, to(httpRef, "web", &ir.Feature{BasicAuth: passwordGuard.BasicAuth, SkipFrom: officeRanges}),
			"the route reaches Service app/web without the basicAuth guard that HTTPRoute/app/r has on the same host\n" + lacks("Service app/web")},
		"only a rate limit": {to(grpcRef, "web", limitGuard), to(httpRef, "web"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := programOf(c.grpc, c.http)
			p.Clusters = clusters
			wantMessages(t, new(Stage).CheckSharedHosts(objects, p), c.want)
		})
	}
}

func TestDeletedServiceSelectsNoPods(t *testing.T) {
	t.Parallel()
	s := &routedService{namespace: "app", name: "web"}
	s.readSelector(passWith(&snapshot.Object{Ref: refTo(snapshot.KindService, "web"), Raw: []byte(`{"spec": {"selector": {"app": "web"}}}`)}).snapshot)
	if !slices.Equal(s.selector, []string{"app=web"}) {
		t.Errorf("got the selector %q", s.selector)
	}
	s.readSelector(testObjects())
	if s.selector != nil {
		t.Errorf("after the deletion, got the selector %q", s.selector)
	}
}
