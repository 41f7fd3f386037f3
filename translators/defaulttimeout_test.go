package translators

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDefaultTimeoutAfterWasmModule(t *testing.T) {
	routeWith := func(millis int64) *ir.Fragments {
		return &ir.Fragments{Routes: []*ir.RouteFragment{{Route: &ir.Route{Forward: &ir.Forward{TimeoutMillis: millis}}}}}
	}
	for _, c := range []struct {
		name, readTimeout string
		fromModule, want  int64
	}{
		{"the module keeps the front end's timeout", "", 3000, 7000},
		{"the module removes the limit", "", 0, 7000},
		{"the module sets a limit", "", 60000, 60000},
		{"the Ingress asks for long requests", "3600", 0, 0},
	} {
		o := &snapshot.Object{Ref: snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress"},
			Annotations: map[string]string{defaultTimeoutAnnotation: "7000", "nginx.ingress.kubernetes.io/proxy-read-timeout": c.readTimeout}}
		given := routeWith(c.fromModule)
		got := withDefaultTimeout(o, given, func() *ir.Fragments { return routeWith(3000) }).Routes[0].Route.Forward.TimeoutMillis
		if after := given.Routes[0].Route.Forward.TimeoutMillis; got != c.want || after != c.fromModule {
			t.Errorf("%s: got %d, want %d; the module's fragment has %d", c.name, got, c.want, after)
		}
	}
}

func TestDefaultTimeoutYieldsToTheTimeoutOfTheRoutesOwnRule(t *testing.T) {
	t.Parallel()
	const paths = `{"spec": {"rules": [{"http": {"paths": [{"timeout": "1s"}, {}]}}]}}`
	knative := &snapshot.Object{Ref: snapshot.Ref{Group: snapshot.KindKnativeIngress.Group, Kind: "Ingress"}, Raw: []byte(paths)}
	route := objectOf(t, "HTTPRoute", "web", "rules: [{timeouts: {request: 1s}}]")
	for _, c := range []struct {
		name   string
		object *snapshot.Object
		rule   uint32
		at     string
		want   bool
	}{
		{"rule with a timeout", route, 1, "", true},
		{"no rule", route, 0, "", false},
		{"unknown rule", route, 2, "", false},
		{"Knative path with a timeout", knative, 0, "spec.rules[0].http.paths[0]", true},
		{"Knative path without one", knative, 0, "spec.rules[0].http.paths[1]", false},
		{"unknown Knative path", knative, 0, "spec.rules[0].http.paths[2]", false},
		{"unknown Knative rule", knative, 0, "spec.rules[1].http.paths[0]", false},
		{"no Knative path", knative, 0, "spec", false},
	} {
		if got := setsTimeout(c.object, &ir.RouteFragment{At: c.at, Route: &ir.Route{Rule: c.rule}}); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestWasmModulesTimeoutIsComparedWithinItsRule(t *testing.T) {
	t.Parallel()
	original := &ir.Fragments{Routes: []*ir.RouteFragment{
		{Route: &ir.Route{Rule: 1, Forward: &ir.Forward{TimeoutMillis: 5000}}},
		{Route: &ir.Route{Rule: 2, Redirect: &ir.Redirect{}}},
	}}
	if !changedTimeout(original, &ir.Route{Rule: 2, Forward: &ir.Forward{TimeoutMillis: 5000}}) {
		t.Error("the timeout of another rule counts as the route's original one")
	}
}

func TestDefaultTimeoutIgnoresARouteOfAnotherInstallation(t *testing.T) {
	t.Parallel()
	o := objectOf(t, "HTTPRoute", "web", "")
	o.Annotations = map[string]string{defaultTimeoutAnnotation: "7000"}
	if got := withDefaultTimeout(o, nil, nil); got != nil {
		t.Errorf("got %+v", got)
	}
}
