package guards

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestInlinerEditsOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	a, b, c := &ir.Resource{Name: "a"}, &ir.Resource{Name: "b"}, &ir.Resource{Name: "c"}
	certificate := &ir.Resource{Name: "certificate"}
	var in inliner
	for _, step := range []struct {
		name, key string
		configs   []*ir.Resource
		edited    string
	}{
		{"first set", "1", []*ir.Resource{b, c}, "bc"},
		{"no change", "1", []*ir.Resource{b, c}, ""},
		{"insertion", "1", []*ir.Resource{a, b, c}, "a"},
		{"deletion and edit", "1", []*ir.Resource{new(*b), c}, "b"},
		{"new secret", "2", []*ir.Resource{c}, "c"},
	} {
		set := ir.ResourceSet{ir.TypeRouteConfig: step.configs, ir.TypeSecret: {certificate, GenericSecret("key/a", []byte(step.key))}}
		edited := ""
		out := in.apply(set, "key/", func(r *ir.Resource) *ir.Resource {
			edited += r.Name
			return &ir.Resource{Name: r.Name, Value: in.value("key/a")}
		})
		hasKey := func(source, result *ir.Resource) bool {
			return source.Name == result.Name && string(result.Value) == step.key
		}
		if edited != step.edited || !slices.EqualFunc(step.configs, out[ir.TypeRouteConfig], hasKey) {
			t.Errorf("%s: edited %q, want %q; the result is %v", step.name, edited, step.edited, out[ir.TypeRouteConfig])
		}
		if !slices.Equal(out[ir.TypeSecret], []*ir.Resource{certificate}) {
			t.Errorf("%s: the remaining secrets are %v", step.name, out[ir.TypeSecret])
		}
	}
}
