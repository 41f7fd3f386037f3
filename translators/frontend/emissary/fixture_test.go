package emissary

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fixture is a snapshot with a front end over it.
type fixture struct {
	*FrontEnd
	snapshot *snapshot.Snapshot
}

// newFixture reads YAML documents. apiVersion defaults to v3alpha1 and the namespace to "app". Chancery's namespace is
// "gw".
func newFixture(t testing.TB, text string, edit ...func(*Options)) *fixture {
	t.Helper()
	o := Options{Namespace: "gw"}
	for _, e := range edit {
		e(&o)
	}
	d := yaml.NewDecoder(strings.NewReader(text))
	var objects []*snapshot.Object
	for {
		var doc map[string]any
		if err := d.Decode(&doc); err == io.EOF {
			break
		} else if err != nil {
			t.Fatalf("bad test input: %v", err)
		}
		if doc == nil {
			continue
		}
		if doc["apiVersion"] == nil {
			doc["apiVersion"] = "getambassador.io/v3alpha1"
		}
		meta := doc["metadata"].(map[string]any)
		if meta["namespace"] == nil {
			meta["namespace"] = "app"
		}
		raw, err := json.Marshal(doc)
		if err != nil {
			t.Fatal(err)
		}
		object, found := api.Decode(raw, snapshot.Source{}, nil)
		if object == nil {
			t.Fatalf("bad test object: %v", found)
		}
		objects = append(objects, object)
	}
	return &fixture{FrontEnd: New(o), snapshot: snapshot.Empty().Derive(objects, nil, nil)}
}

// translate translates the object "Kind/namespace/name", or "Kind/name" in namespace app.
func (w *fixture) translate(t testing.TB, ref string) *ir.Fragments {
	t.Helper()
	parts := strings.Split(ref, "/")
	if len(parts) == 2 {
		parts = []string{parts[0], "app", parts[1]}
	}
	o := w.snapshot.Get(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: parts[0]}, parts[1], parts[2])
	if o == nil {
		t.Fatalf("no object %s", ref)
	}
	return w.Lower(o, snapshot.NewView(w.snapshot))
}

// translateMapping translates Mapping app/m with the given spec (the inside of a YAML flow mapping) and additional documents.
func translateMapping(t testing.TB, spec string, more ...string) *ir.Fragments {
	t.Helper()
	docs := append([]string{fmt.Sprintf("{kind: Mapping, metadata: {name: m}, spec: {%s}}", spec)}, more...)
	return newFixture(t, strings.Join(docs, "\n---\n")).translate(t, "Mapping/m")
}

// formatDiagnostics formats each diagnostic as "severity code path".
func formatDiagnostics(f *ir.Fragments) string {
	var lines []string
	for _, d := range f.Diagnostics {
		line := d.Severity.String() + " " + d.Code.ID
		if d.Path != "" {
			line += " " + d.Path
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// want compares the result of formatDiagnostics with expected.
func want(t *testing.T, f *ir.Fragments, expected string) {
	t.Helper()
	if got := formatDiagnostics(f); got != expected {
		t.Errorf("diagnostics\n got %q\nwant %q\n%v", got, expected, f.Diagnostics)
	}
}

// compact writes a value as JSON, for comparison.
func compact(t testing.TB, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// equal compares a value's JSON form.
func equal(t *testing.T, what string, got any, expected string) {
	t.Helper()
	if text := compact(t, got); text != expected {
		t.Errorf("%s\n got %s\nwant %s", what, text, expected)
	}
}

// resource writes a document. id is "namespace/name", or a name in the namespace app. spec is the inside of a flow mapping.
func resource(kind, id, spec string) string {
	namespace, name, qualified := strings.Cut(id, "/")
	if !qualified {
		namespace, name = "app", id
	}
	version := "getambassador.io/v3alpha1"
	if kind == "Service" {
		version = "v1"
	}
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, spec: {%s}}", version, kind, name, namespace, spec)
}

// withMetadata adds fields to the metadata of a document.
func withMetadata(doc, fields string) string {
	return strings.Replace(doc, "metadata: {", "metadata: {"+fields+", ", 1)
}

// object returns the object "Kind/namespace/name".
func (w *fixture) object(t testing.TB, ref string) *snapshot.Object {
	t.Helper()
	for kind := range w.snapshot.AllKinds() {
		for o := range w.snapshot.List(kind) {
			if o.Ref.String() == ref {
				return o
			}
		}
	}
	t.Fatalf("no object %s", ref)
	return nil
}

func (w *fixture) view() *snapshot.View { return snapshot.NewView(w.snapshot) }

// formatMessages joins the messages of the diagnostics.
func formatMessages(f *ir.Fragments) string {
	var messages []string
	for _, d := range f.Diagnostics {
		messages = append(messages, d.Message)
	}
	return strings.Join(messages, "; ")
}

// wantValue compares two values.
func wantValue[T comparable](t *testing.T, what string, got, expected T) {
	t.Helper()
	if got != expected {
		t.Errorf("%s\n got %v\nwant %v", what, got, expected)
	}
}
