package bypass

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHTTPRouteThatReachesTheGuardedPodsOfAGRPCRouteIsReported(t *testing.T) {
	t.Parallel()
	grpcRef := passtest.RefTo(api.KindGRPCRoute, "cart")
	lacks := func(backend string) string {
		return "the route reaches " + backend + " without the basicAuth guard that GRPCRoute/app/cart has on the same host"
	}
	service := func(name, selector string) *snapshot.Object {
		return &snapshot.Object{Ref: passtest.RefTo(snapshot.KindService, name), Raw: []byte(`{"spec": {"selector": {` + selector + `}}}`)}
	}
	objects := passtest.Objects(&snapshot.Object{Ref: grpcRef}, service("web", `"app": "web", "tier": "api"`), service("all", `"app": "web"`),
		service("stable", `"app": "web", "tier": "api", "track": "stable"`), service("blog", `"app": "blog"`), service("manual", ""))
	clusters := []*ir.Cluster{{Name: "external", Host: "web.test"}, {Name: "foreign", Namespace: "other", Service: "web"}}
	for _, name := range []string{"all", "blog", "manual", "stable", "web"} {
		clusters = ir.Insert(clusters, &ir.Cluster{Name: name, Namespace: "app", Service: name})
	}
	to := func(origin ir.Origin, cluster string, features ...*ir.Feature) *ir.Route {
		r := passtest.Forwarding(ir.PathPrefix, "/", origin).WithFeatures(features...)
		r.Forward.Clusters = []ir.WeightedCluster{{Cluster: cluster}}
		return r
	}
	guarded := to(grpcRef, "web", passtest.PasswordGuard)
	for name, c := range map[string]struct {
		grpc, http *ir.Route
		want       string
	}{
		"the same Service":             {guarded, to(passtest.HTTPRef, "web"), lacks("Service app/web")},
		"a Service without a selector": {to(grpcRef, "manual", passtest.PasswordGuard), to(passtest.HTTPRef, "manual"), lacks("Service app/manual")},
		"a wider selector":             {guarded, to(passtest.HTTPRef, "all"), lacks("the pods of Service app/web through Service all")},
		"a narrower selector":          {guarded, to(passtest.HTTPRef, "stable"), lacks("the pods of Service app/web through Service stable")},
		"other pods":                   {guarded, to(passtest.HTTPRef, "blog"), ""},
		"unknown pods":                 {guarded, to(passtest.HTTPRef, "manual"), ""},
		"another namespace":            {guarded, to(passtest.HTTPRef, "foreign"), ""},
		"a missing cluster":            {guarded, to(passtest.HTTPRef, "missing"), ""},
		"no Service":                   {to(grpcRef, "external", passtest.PasswordGuard), to(passtest.HTTPRef, "external"), ""},
		"an equal guard":               {guarded, to(passtest.HTTPRef, "web", passtest.GuardOf("q", "basicAuth", *passtest.PasswordGuard)), ""},
		"another login": {guarded, to(passtest.HTTPRef, "web", passtest.GuardOf("q", "basicAuth", ir.Feature{BasicAuth: &ir.BasicAuth{Users: ir.SecretRef{Name: "other"}}}), passtest.LimitGuard),
			"the route reaches Service app/web without the basicAuth guard that HTTPRoute/app/r has on the same host\n" + lacks("Service app/web")},
		"exempt clients": {guarded, to(passtest.HTTPRef, "web", &ir.Feature{BasicAuth: passtest.PasswordGuard.BasicAuth, SkipFrom: passtest.OfficeRanges}),
			lacks("Service app/web")},
		"only a rate limit": {to(grpcRef, "web", passtest.LimitGuard), to(passtest.HTTPRef, "web"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := passtest.ProgramOf(c.grpc, c.http)
			p.Clusters = clusters
			passtest.WantMessages(t, New(&attach.Stage{}).CheckSharedHosts(objects, p), c.want)
		})
	}
}

func TestDeletedServiceSelectsNoPods(t *testing.T) {
	t.Parallel()
	s := &routedService{namespace: "app", name: "web"}
	s.readSelector(passtest.Objects(&snapshot.Object{Ref: passtest.RefTo(snapshot.KindService, "web"), Raw: []byte(`{"spec": {"selector": {"app": "web"}}}`)}))
	if !slices.Equal(s.selector, []string{"app=web"}) {
		t.Errorf("got the selector %q", s.selector)
	}
	s.readSelector(passtest.Objects())
	if s.selector != nil {
		t.Errorf("after the deletion, got the selector %q", s.selector)
	}
}
