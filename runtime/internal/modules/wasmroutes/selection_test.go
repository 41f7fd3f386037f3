package wasmroutes

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

func TestRoutesThatAModuleSelects(t *testing.T) {
	annotated := func(o *snapshot.Object, key string) *snapshot.Object {
		o.Annotations = map[string]string{key: "x"}
		return o
	}
	route := func(name, kind string) *snapshot.Object {
		return object(t, "gateway.networking.k8s.io/v1", "HTTPRoute", name,
			"spec: {rules: [{}, {filters: [{type: ExtensionRef, extensionRef: {group: test, kind: "+kind+", name: g}}]}]}")
	}
	m := handle(t, abi.Attachment{Annotations: []string{"test/"}, ExtensionRefs: []string{"Guard.test"}})
	for name, c := range map[string]struct {
		object *snapshot.Object
		// rules holds the rule of each binding.
		rules string
	}{
		"a claimed annotation":       {annotated(mapping(t, "shop/m"), "test/auth"), "[0]"},
		"another annotation":         {annotated(mapping(t, "shop/m"), "other/auth"), "[]"},
		"outside the grant":          {annotated(mapping(t, "other/m"), "test/auth"), "[]"},
		"a kind that is not read":    {annotated(route("shop/r", "Other"), "test/auth"), "[]"},
		"a claimed filter":           {route("shop/r", "Guard"), "[2]"},
		"a filter outside the grant": {route("other/r", "Guard"), "[]"},
	} {
		var rules []int
		if x := New(nil).selectRoutes(m, c.object); x != nil {
			for _, b := range x.bindings {
				rules = append(rules, b.rule)
			}
		}
		if got := fmt.Sprint(rules); got != c.rules {
			t.Errorf("%s: rules = %s, want %s", name, got, c.rules)
		}
	}
}

func TestTargetRefs(t *testing.T) {
	modules := []wasm.Handle{handle(t, abi.Attachment{TargetRefs: []string{"Guard.test"}})}
	routes := snapshotOf(mapping(t, "shop/m"), mapping(t, "shared/m"), mapping(t, "other/m"),
		object(t, "gateway.networking.k8s.io/v1", "HTTPRoute", "shop/r", "spec: {rules: [{}, {name: second}]}"))
	const toMapping = "{group: getambassador.io, kind: Mapping, name: m}"
	for name, c := range map[string]struct {
		namespace, targets string
		denied             bool
		// annotatedIn is the namespace of the object that embeds the guard.
		annotatedIn, want string
		diagnostics       int
	}{
		"a list":                      {namespace: "shop", targets: "[" + toMapping + "]", want: "shop/m:0"},
		"one reference without list":  {namespace: "shop", targets: toMapping, want: "shop/m:0"},
		"an invalid entry among two":  {namespace: "shop", targets: "[{name: 7}, " + toMapping + "]", want: "shop/m:0", diagnostics: 1},
		"a rule":                      {namespace: "shop", targets: "[{kind: HTTPRoute, name: r, sectionName: second}]", want: "shop/r:2"},
		"an unknown rule":             {namespace: "shop", targets: "[{kind: HTTPRoute, name: r, sectionName: third}]", diagnostics: 1},
		"another namespace":           {namespace: "shop", targets: "[{kind: Mapping, name: m, namespace: shared}]", diagnostics: 1},
		"another group":               {namespace: "shop", targets: "[{group: test, kind: Mapping, name: m}]", diagnostics: 1},
		"outside the grant":           {namespace: "other", targets: "[" + toMapping + "]", diagnostics: 1},
		"a denied guard stays bound":  {namespace: "shop", targets: "[" + toMapping + "]", denied: true, want: "shop/m:0"},
		"a denied foreign annotation": {namespace: "shop", targets: "[" + toMapping + "]", denied: true, annotatedIn: "other"},
	} {
		guard := object(t, "test/v1", "Guard", c.namespace+"/g", "spec: {targetRefs: "+c.targets+"}")
		if c.annotatedIn != "" {
			guard.Parent = mapping(t, c.annotatedIn+"/m")
		}
		given := routes.Derive([]*snapshot.Object{guard}, nil, nil)
		admitted := given
		if c.denied {
			admitted = routes
		}
		var x targetIndex
		x.update(given, admitted, modules)
		got := ""
		for ref, bindings := range x.bindings {
			got += fmt.Sprintf("%s/%s:%d", ref.Namespace, ref.Name, bindings[0].rule)
		}
		if got != c.want || len(x.diagnostics) != c.diagnostics {
			t.Errorf("%s: bound %q with %v, want %q with %d diagnostics", name, got, x.diagnostics, c.want, c.diagnostics)
		}
	}
}
