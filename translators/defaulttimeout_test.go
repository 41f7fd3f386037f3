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
