package api_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

func decodeWith(version, kind, metadata, spec string) (*snapshot.Object, []snapshot.Diagnostic) {
	return api.Decode(fmt.Appendf(nil, `{"apiVersion":"getambassador.io/%s","kind":%q,"metadata":{"name":"a"%s},"spec":%s}`,
		version, kind, metadata, spec), snapshot.Source{}, nil)
}

func appliedAs(version, metadata string) string {
	return fmt.Sprintf(`,"annotations":{"kubectl.kubernetes.io/last-applied-configuration":%q}`,
		`{"apiVersion":"getambassador.io/`+version+`","metadata":{`+metadata+`}}`)
}

func TestRequestedVersionDoesNotChangeMeaning(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 5))
	for _, kind := range kindsInOrder() {
		for _, authored := range convertible[kind] {
			for range 40 {
				d := &generator{bytes: make([]byte, 600)}
				for i := range d.bytes {
					d.bytes[i] = byte(random.Uint32())
				}
				whole, _ := jsonobject.Parse(d.object(kind, authored))
				spec := strings.ReplaceAll(string(whole.Get("spec")), "--apiVersion-v3alpha1-only--", "")
				if !strings.HasPrefix(spec, "{") {
					continue
				}
				want, found := decodeWith(authored, kind, "", spec)
				first, _ := decodeWith(authored, kind, appliedAs(authored, ""), spec)
				if want != nil && len(found) == 0 && (first == nil || first.Hash != want.Hash) {
					t.Fatalf("%s %s changes by being stored: %s", authored, kind, spec)
				}
				_, wantFound := decodeWith(authored, kind, appliedAs(authored, ""), spec)
				for _, requested := range convertible[kind] {
					got, found := decodeWith(requested, kind, appliedAs(authored, ""), spec)
					if (got == nil) != (first == nil) || got != nil && got.Hash != first.Hash || fmt.Sprint(found) != fmt.Sprint(wantFound) {
						t.Fatalf("%s %s changes when read as %s: %s", authored, kind, requested, spec)
					}
				}
			}
		}
	}
}

func TestHostnameOfStoredMapping(t *testing.T) {
	const dump = `,"resourceVersion":"7","uid":"u"`
	const createdInV3 = `,"managedFields":[{"apiVersion":"getambassador.io/v3alpha1","operation":"Update","fieldsV1":{"f:spec":{".":{}}}}]`
	for _, c := range []struct{ name, version, metadata, fields, hostname, codes string }{
		{"dump without history", "v2", dump, `,"hostname":"a"`, "a", ""},
		{"dump without server fields", "v2", "", `,"hostname":"a"`, "a", "CH-API-007"},
		{"v2 manifest with both fields", "v2", "", `,"hostname":"*","host":"a"`, "a", "CH-API-007"},
		{"v2 syntax requested as v3alpha1", "v3alpha1", dump, `,"host":"*.a","tls":true`, "*.a", ""},
		{"both syntaxes", "v2", dump, `,"hostname":"a","tls":true`, "a", ""},
		{"no hostname in v3alpha1", "v2", dump + appliedAs("v3alpha1", ""), "", "", ""},
		{"no hostname in v2", "v3alpha1", dump + appliedAs("v2", ""), "", "*", ""},
		{"dump applied again", "v2", dump + createdInV3 + appliedAs("v2", `"uid":"u"`), "", "", ""},
		{"selected by label, patched with v2 syntax", "v3alpha1", dump + `,"generation":2,"labels":{"a":"b"}`, `,"tls":true`, "", "CH-API-011"},
		{"no hostname and no history", "v2", dump, "", "*", "CH-API-011"},
	} {
		o, found := decodeWith(c.version, "Mapping", c.metadata, `{"prefix":"/","service":"s"`+c.fields+`}`)
		if o == nil {
			t.Fatalf("%s: %v", c.name, found)
		}
		codes := ""
		for _, d := range found {
			codes += d.Code.ID
		}
		if got := o.Spec.(*v3alpha1.MappingSpec).Hostname; got != c.hostname || codes != c.codes {
			t.Errorf("%s: hostname %q, diagnostics %v; want %q, %s", c.name, got, found, c.hostname, c.codes)
		}
		again, _ := api.Decode(o.Raw, snapshot.Source{}, nil)
		if diff := cmp.Diff(o.Spec, again.Spec); diff != "" {
			t.Errorf("%s: Raw decodes differently:\n%s", c.name, diff)
		}
	}
}
