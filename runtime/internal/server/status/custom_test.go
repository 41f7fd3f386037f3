package status

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestCustomObjectIsWrittenOnce(t *testing.T) {
	t.Parallel()
	const ours = "chancery.dev/gateway-controller"
	for name, c := range map[string]struct {
		controller, granted string
		status              bool
		want                []string
	}{
		"Event":                   {ours, "*", false, []string{"create events"}},
		"Event and status":        {ours, "shop", true, []string{"create events", "get apps", "patch apps"}},
		"namespace without grant": {ours, "blog", true, nil},
		"another gateway's class": {"example.com/other", "*", true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const version = "{apiVersion: gateway.networking.k8s.io/v1, "
			app := objecttest.Decode(t, "{apiVersion: example.com/v1, kind: App, metadata: {name: web, namespace: shop, uid: u, generation: 1}, spec: {}}")
			route := objecttest.Decode(t, version+"kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: g}]}}")
			app.UID, route.Parent = "u", app
			given := snapshot.Empty().Derive([]*snapshot.Object{app,
				objecttest.Decode(t, version+"kind: GatewayClass, metadata: {name: c}, spec: {controllerName: "+c.controller+"}}"),
				objecttest.Decode(t, version+"kind: Gateway, metadata: {name: g, namespace: shop}, spec: {gatewayClassName: c, listeners: [{name: a, port: 80, protocol: HTTP}]}}"),
			}, nil, nil)
			stored := &unstructured.Unstructured{}
			if err := stored.UnmarshalJSON(app.Raw); err != nil {
				t.Fatal(err)
			}
			stored.SetUID("u")
			client := fake.NewSimpleDynamicClient(runtime.NewScheme(), stored)
			w := &Writer{options: Options{ID: "default", Log: slog.Default()}, client: client, held: map[snapshot.Ref]time.Time{},
				stored: map[snapshot.Ref]Outcome{}, announced: map[snapshot.Ref]Outcome{}, repairs: map[snapshot.Ref]repairState{}}
			generated, statuses := []*snapshot.Object{route}, []*ir.Status{{Object: route.Ref}}
			for range 3 {
				result := &translators.Result{Snapshot: given, Admitted: given.Derive(generated, nil, nil), Program: &ir.Program{}}
				result.Intermediate.Generated = generated
				w.stale = true
				w.Observe(Observation{Snapshot: given, Result: result, Statuses: statuses, Answered: statuses,
					Findings:    []snapshot.Diagnostic{app.About(snapshot.Error, wasmroutes.CodeReported, "spec", "wrong", "")},
					CustomKinds: []CustomKind{{app.GroupKind(), "apps", []string{c.granted}, c.status}}})
				w.round(t.Context())
			}
			var got []string
			for _, a := range client.Actions() {
				if resource := a.GetResource().Resource; resource != "gateways" {
					got = append(got, a.GetVerb()+" "+resource)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got the requests %q, want %q", got, c.want)
			}
		})
	}
}
