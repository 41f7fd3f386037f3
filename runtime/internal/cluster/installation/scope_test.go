package installation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

var apiVersions = map[string]string{"Mapping": "getambassador.io/v3alpha1", "GatewayClass": "gateway.networking.k8s.io/v1",
	"Gateway": "gateway.networking.k8s.io/v1", "HTTPRoute": "gateway.networking.k8s.io/v1"}

func decode(t *testing.T, kind, namespace, name, id, spec string) ([]*snapshot.Object, []snapshot.Diagnostic) {
	t.Helper()
	version, annotations := apiVersions[kind], "{}"
	if version == "" {
		version = "chancery.dev/v1alpha1"
	}
	if id != "" {
		annotations = fmt.Sprintf("{%s: %s}", Annotation, id)
	}
	text, err := yaml.YAMLToJSON(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %q, annotations: %s}, spec: %s}", version, kind, name, namespace, annotations, spec))
	if err != nil {
		t.Fatal(err)
	}
	return api.DecodeAll(text, snapshot.Source{}, nil)
}

func object(t *testing.T, kind, namespace, name, id, spec string) *snapshot.Object {
	t.Helper()
	objects, found := decode(t, kind, namespace, name, id, spec)
	if len(objects) != 1 {
		t.Fatal(found)
	}
	return objects[0]
}

func scope(id string, ignoreOthers bool) Scope {
	grants := tenancy.New(tenancy.Strict, []string{id}, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop"}}})
	return Scope{ID: id, Platform: []string{id}, IgnoreOthers: ignoreOthers, Grants: func() *tenancy.Grants { return grants }}
}

// Each installation's platform namespace has the name of its ID.
func TestObjectsOfInstallations(t *testing.T) {
	const (
		guard     = "{ipAllow: [10.0.0.0/8]}"
		wideGuard = "{ipAllow: [10.0.0.0/8], targetSelectors: [{namespaceSelector: {}}]}"
		gateway   = "{gatewayClassName: %s, listeners: [{name: a, port: 80, protocol: HTTP}]}"
		class     = "{controllerName: chancery.dev/gateway-controller}"
		mapping   = "{ambassador_id: [%s], prefix: /, service: s}"
		target    = "{group: getambassador.io, kind: Mapping, name: %s}"
	)
	targeting := func(a, b string) string { return fmt.Sprintf("{targetRefs: ["+target+", "+target+"]}", a, b) }
	cluster := snapshot.Empty().Derive([]*snapshot.Object{
		object(t, "GatewayClass", "", "public", "", class), object(t, "GatewayClass", "", "inner", "internal", class),
		object(t, "Gateway", "shop", "public", "", fmt.Sprintf(gateway, "public")), object(t, "Gateway", "shop", "inner", "", fmt.Sprintf(gateway, "inner")),
		object(t, "Mapping", "shop", "public", "", fmt.Sprintf(mapping, "default")), object(t, "Mapping", "shop", "inner", "", fmt.Sprintf(mapping, "internal")),
	}, nil, nil)
	for _, x := range []struct {
		kind, namespace, annotation, spec string
		// The installations (d for default, i for internal) that review the object, and those that compile it, without and with IgnoreOthers.
		reviews, compiles, reviewsIgnoring, compilesIgnoring string
	}{
		{"Tenant", "", "", "{}", "di", "di", "di", "di"},
		{"Tenant", "", "internal", "{}", "di", "di", "i", "i"},
		{"Policy", "default", "", "{}", "d", "d", "d", "d"},
		{"Policy", "default", "internal", "{}", "di", "di", "i", "i"},
		{"Policy", "internal", "", "{}", "di", "di", "di", "di"},
		{"Policy", "internal", "internal", "{}", "i", "i", "i", "i"},
		{"Policy", "shop", "", "{}", "di", "di", "di", "di"},
		{"Policy", "shop", "default", "{}", "di", "di", "d", "d"},
		{"PolicyException", "default", "", "{}", "d", "d", "d", "d"},
		{"Translator", "default", "", "{}", "d", "d", "d", "d"},
		{"Translator", "internal", "internal", "{}", "i", "i", "i", "i"},
		{"RoutePolicy", "shop", "", guard, "di", "di", "di", "di"},
		{"RoutePolicy", "shop", "internal", guard, "di", "di", "di", "di"},
		{"RoutePolicy", "shop", "internal", "{timeouts: {request: 1s}}", "di", "di", "i", "i"},
		{"RoutePolicy", "internal", "misspelled", wideGuard, "i", "di", "i", "i"},
		{"RoutePolicy", "default", "", wideGuard, "d", "di", "d", "di"},
		{"RoutePolicy", "internal", "internal", wideGuard, "i", "di", "i", "i"},
		{"RoutePolicy", "shop", "", targeting("inner", "inner"), "i", "di", "i", "di"},
		{"RoutePolicy", "shop", "", targeting("inner", "public"), "di", "di", "di", "di"},
		{"RoutePolicy", "shop", "", targeting("inner", "missing"), "di", "di", "di", "di"},
		{"Mapping", "shop", "", "{prefix: /, service: s}", "d", "di", "d", "di"},
		{"Mapping", "shop", "", fmt.Sprintf(mapping, "internal"), "i", "di", "i", "di"},
		{"Mapping", "shop", "", fmt.Sprintf(mapping, "internal, default"), "di", "di", "di", "di"},
		{"Gateway", "shop", "", fmt.Sprintf(gateway, "inner"), "i", "di", "i", "di"},
		{"HTTPRoute", "shop", "", "{parentRefs: [{name: public}]}", "d", "di", "d", "di"},
		{"HTTPRoute", "shop", "", "{parentRefs: [{name: public}, {name: inner}]}", "di", "di", "di", "di"},
		{"HTTPRoute", "shop", "", "{parentRefs: [{name: missing}]}", "di", "di", "di", "di"},
	} {
		o := object(t, x.kind, x.namespace, "x", x.annotation, x.spec)
		var got []string
		for _, ignoreOthers := range []bool{false, true} {
			var reviews, compiles string
			for _, id := range []string{"default", "internal"} {
				c := scope(id, ignoreOthers)
				if !c.Foreign(cluster, o) {
					reviews += id[:1]
				}
				if c.Select(cluster.Derive([]*snapshot.Object{o}, nil, nil)).Get(o.GroupKind(), o.Namespace, o.Name) != nil {
					compiles += id[:1]
				}
			}
			got = append(got, reviews, compiles)
		}
		if want := []string{x.reviews, x.compiles, x.reviewsIgnoring, x.compilesIgnoring}; !slices.Equal(got, want) {
			t.Errorf("%s in %q for %q with %s: got %q, want %q", x.kind, x.namespace, x.annotation, x.spec, got, want)
		}
	}
}

func TestUnreadableObjectOfAnotherInstallation(t *testing.T) {
	objects, found := decode(t, "RoutePolicy", "shop", "x", "internal", "{timeouts: 5}")
	if len(objects) != 0 || len(found) == 0 {
		t.Fatalf("the policy is readable: %v", found)
	}
	s := snapshot.Empty().Derive(nil, nil, found)
	for _, x := range []struct {
		scope Scope
		want  int
	}{{scope("default", false), len(found)}, {scope("default", true), 0}, {scope("internal", true), len(found)}} {
		if got := x.scope.Select(s).Findings(); len(got) != x.want {
			t.Errorf("%s, ignoring others %t: got %v", x.scope.ID, x.scope.IgnoreOthers, got)
		}
	}
}

func TestMisspelledIDKeepsOnlyTheGuards(t *testing.T) {
	const spec = "{ipAllow: [10.0.0.0/8], optionalGuards: [ipAllow], skipGuards: [jwt], timeouts: {request: 1s}, backend: {connectTimeout: 1s}}"
	o := object(t, "RoutePolicy", "shop", "x", "misspelled", spec)
	selected := scope("default", true).Select(snapshot.Empty().Derive([]*snapshot.Object{o}, nil, nil))
	want := &v1alpha1.RoutePolicySpec{IPAllow: []string{"10.0.0.0/8"}, OptionalGuards: []string{"ipAllow"}}
	if got := selected.Get(o.GroupKind(), "shop", "x"); got == nil || !reflect.DeepEqual(got.Spec, want) {
		t.Errorf("got %+v, want the spec %+v", got, want)
	}
	if found := selected.Findings(); len(found) != 1 || found[0].Code != codeAppliedHere {
		t.Errorf("got %v, want one warning", found)
	}

	_, found := decode(t, "RoutePolicy", "shop", "x", "misspelled", "{ipAllow: 5}")
	if got := scope("default", true).Select(snapshot.Empty().Derive(nil, nil, found)).Findings(); len(got) == 0 {
		t.Error("an unreadable guard is ignored, so its routes stay open")
	}
}

// replay is a source that delivers a list of snapshots and can watch further kinds.
type replay []*snapshot.Snapshot

func (r replay) Run(_ context.Context, deliver func(*snapshot.Snapshot)) error {
	for _, s := range r {
		deliver(s)
	}
	return nil
}
func (replay) Resolve([]snapshot.Diagnostic) {}
func (replay) Also([]snapshot.GroupKind)     {}
func (replay) Listed() bool                  { return true }

func TestFilterEqualsSelect(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	steps := replay{snapshot.Empty()}
	for range 300 {
		o := object(t, pick("Policy", "RoutePolicy", "Translator"), pick("default", "internal", "shop"), "x", pick("", "", "default", "internal"), "{}")
		if o.Kind == "RoutePolicy" {
			o = object(t, o.Kind, o.Namespace, "x", o.Annotations[Annotation], pick("{}", "{ipAllow: [10.0.0.0/8], skipGuards: [jwt]}"))
		}
		if last := steps[len(steps)-1]; random.IntN(3) == 0 {
			steps = append(steps, last.Derive(nil, []snapshot.Ref{o.Ref}, nil))
		} else {
			steps = append(steps, last.Derive([]*snapshot.Object{o}, nil, nil))
		}
	}
	for _, c := range []Scope{scope("default", false), scope("internal", true)} {
		source, i := c.Filter(steps), 0
		if _, ok := source.(kindWatcher); !ok {
			t.Error("Wasm modules cannot ask the filtered source for their kinds")
		}
		err := source.Run(t.Context(), func(got *snapshot.Snapshot) {
			want := c.Select(steps[i])
			differs := func(c snapshot.Change) bool { return c.Old == nil || c.New == nil || c.Old.Hash != c.New.Hash }
			if slices.ContainsFunc(got.Changes(want), differs) || !slices.Equal(got.Findings(), want.Findings()) {
				t.Fatalf("%s, step %d: got %v, want %v", c.ID, i, got.Findings(), want.Findings())
			}
			i++
		})
		if err != nil || i != len(steps) {
			t.Errorf("%d snapshots: %v", i, err)
		}
	}
}
