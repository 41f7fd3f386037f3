package schema

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

type ownFormat struct{}

func (*ownFormat) UnmarshalJSON([]byte) error { return nil }

type embedded struct {
	Inner string `json:"inner"`
}

func (embedded) String() string { return "" }

func TestSchemaFollowsTheJSONFormOfAType(t *testing.T) {
	t.Parallel()
	inner := object(Schema{"inner": text})
	for name, c := range map[string]struct {
		value any
		want  Schema
	}{
		"pointer":       {new(1), number},
		"text form":     {netip.Addr{}, text},
		"own JSON form": {ownFormat{}, Schema{}},
		"embedded":      {struct{ embedded }{}, inner},
		"named embedded": {struct {
			embedded `json:"part"`
		}{}, object(Schema{"part": inner})},
		"omitted fields": {struct {
			Untagged string
			Hidden   string `json:"-"`
		}{}, object(Schema{})},
		"tags": {struct {
			One  string   `json:"one" doc:"d" case:"lower" oneof:"a"`
			List []string `json:"list" oneof:"a"`
		}{}, object(Schema{
			"one":  Schema{"type": "string", "description": "d", "pattern": LowerCase, "enum": []any{"a"}},
			"list": array(Schema{"type": "string", "enum": []any{"a"}}),
		})},
	} {
		testenv.Equal(t, name, Of(reflect.TypeOf(c.value)), c.want)
	}
}

func TestOnlyKnownKindsHaveATypedSpec(t *testing.T) {
	t.Parallel()
	for name, field := range map[string]string{
		"Mapping": "prefix", "HTTPRoute": "rules", "Ingress.networking.k8s.io": "ingressClassName", "Ingress.example.com": "", "WebApp": "",
	} {
		spec := Objects([]string{name})["properties"].(Schema)["spec"].(Schema)
		if fields, _ := spec["properties"].(Schema); field == "" {
			testenv.Equal(t, name, spec, Schema{})
		} else {
			testenv.Equal(t, name+" has "+field, fields[field] != nil, true)
		}
	}
	testenv.Equal(t, "two kinds", len(Objects([]string{"Mapping", "Host"})["anyOf"].([]any)), 2)
	testenv.Equal(t, "every kind", len(Objects(nil)["anyOf"].([]any)), len(Kinds))
}

func TestInputHasAHostOnlyForAPolicyOnHosts(t *testing.T) {
	t.Parallel()
	for _, hosts := range []bool{false, true} {
		testenv.Equal(t, "input.host", CompiledInput(true, hosts, nil, nil)["properties"].(Schema)["host"] != nil, hosts)
	}
}

func TestHintsForKindsAndGroups(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"Ingress": "", "ingresses": `did you mean "Ingress"?`, "WebApp": ""} {
		testenv.Equal(t, name, KindHint(name), want)
	}
	for name, want := range map[string]string{"a.test": "", "a.test/v1": `use "a.test", without the version`, "v1": `use "", without the version`} {
		testenv.Equal(t, name, GroupHint(name), want)
	}
}
