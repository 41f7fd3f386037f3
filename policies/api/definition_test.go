package api

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/policies/schema"
)

// Each CRD has the right scope and declares exactly the fields of its Go type, because the API server prunes all others.
func TestCRDs(t *testing.T) {
	text, err := Definitions()
	if err != nil {
		t.Fatal(err)
	}
	crds := map[string]apiextensions.CustomResourceDefinitionSpec{}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		var crd apiextensions.CustomResourceDefinition
		if err := yaml.UnmarshalStrict([]byte(document), &crd); err != nil {
			t.Fatal(err)
		}
		crds[crd.Name+" "+string(crd.Spec.Scope)] = crd.Spec
	}
	for name, spec := range map[string]any{
		"policies.chancery.dev Namespaced": PolicySpec{}, "policyexceptions.chancery.dev Namespaced": ExceptionSpec{}, "tenants.chancery.dev Cluster": TenantSpec{},
	} {
		versions := crds[name].Versions
		if len(versions) != 1 || versions[0].Name != "v1alpha1" || !versions[0].Storage || versions[0].Subresources.Status == nil {
			t.Fatalf("%s has versions %+v", name, versions)
		}
		var want []string
		for _, field := range reflect.VisibleFields(reflect.TypeOf(spec)) {
			want = append(want, strings.Split(field.Tag.Get("json"), ",")[0])
		}
		slices.Sort(want)
		fields := versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties
		if got := slices.Sorted(maps.Keys(fields)); !slices.Equal(got, want) {
			t.Errorf("%s has fields %v, want %v", name, got, want)
		}
		if parameters, ok := fields["parameters"]; ok && parameters.XPreserveUnknownFields == nil {
			t.Errorf("%s: the API server would prune the parameters", name)
		}
	}
}

// A description whose field has been renamed would be ignored.
func TestEveryDescriptionHasAField(t *testing.T) {
	for _, d := range definitions {
		spec := structural(schema.Of(d.spec))
		describe(spec, d.kind, "")
		for path, text := range descriptions[d.kind] {
			if got := schemaAt(spec, path)["description"]; got != text { // schemaAt panics for an unknown path
				t.Errorf("%s: spec.%s has the description %q, want %q", d.kind, path, got, text)
			}
		}
	}
}

func TestHostCovers(t *testing.T) {
	for _, c := range []struct {
		granted, host string
		want          bool
	}{
		{"a.com", "a.com", true}, {"a.com", "b.a.com", false}, {"*.a.com", "b.a.com", true}, {"*.a.com", "c.b.a.com", true},
		{"*.a.com", "a.com", false}, {"*.a.com", "*.b.a.com", true}, {"*.a.com", "evil.com", false}, {"*.a.com", "xa.com", false},
	} {
		if got := HostCovers(c.granted, c.host); got != c.want {
			t.Errorf("%s covers %s: %t", c.granted, c.host, got)
		}
	}
}

func TestGlob(t *testing.T) {
	for _, c := range []struct {
		pattern, s string
		want       bool
	}{{"a", "a", true}, {"a", "ab", false}, {"a*", "ab", true}, {"*-test", "shop-test", true}, {"team-*-x", "team-a-x", true}, {"[", "[", true}, {"[*", "[a", false}} {
		if got := Glob(c.pattern, c.s); got != c.want {
			t.Errorf("%s on %s: %t", c.pattern, c.s, got)
		}
	}
}
