package manifest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestKubectlForms(t *testing.T) {
	little, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("a: é\r\n---\r\nb: 2\r\n")
	big, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String("a: é\n")
	for text, want := range map[string]string{
		"a: no\nb: [On, 'no']\n":              `1 {"a":false,"b":[true,"no"]}`,
		"5432: a\n0x10: b\n1.50: c\nyes: d\n": `1 {"5432":"a","16":"b","1.5":"c","true":"d"}`,
		"a: 1\n---# next\nb: 2\n":             `1 {"a":1}|3 {"b":2}`,
		"a: 1\n<<: {a: 2}\n":                  `1 {"a":2}`,
		little:                                `1 {"a":"é"}|3 {"b":2}`,
		big:                                   `1 {"a":"é"}`,
		`{"a":12000.0,"b":[1.2e4,0.50,"1.0",true]}`:                      `1 {"a":12000,"b":[12000,0.50,"1.0",true]}`,
		`{"a": b, "c": 1,}`:                                              `1 {"a":"b","c":1}`,
		"apiVersion: g/v1\nitems:\n- a: 1\n- kind: B\nkind: AList\n":     `3 {"apiVersion":"g/v1","kind":"A","a":1}|4 {"kind":"B"}`,
		"kind: List\nitems:\n- kind: List\n  items:\n  - a: 1\n- b: 2\n": `3 {"a":1}|6 {"b":2}`,
		// None of these may be mistaken for a comment, a directive or a marker.
		"# comment\ra: 1\r": `1 {"a":1}`,
		"%a: 1\n":           `1 !CH-FILE-001@1`,
		"a: 1\n... b: 2\n":  `1 {"a":1}|2 {"b":2}`,
	} {
		if got := strings.ReplaceAll(strings.TrimSpace(show(Documents("f", []byte(text)))), "\n", "|"); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestOverriddenValuesAreReported(t *testing.T) {
	w := Documents("f", []byte("kind: List\nitems:\n- a: 1\n- b: 1\n  a: 1\n  <<: {a: 2}\n"))[1].Warnings
	if len(w) != 1 || w[0].Code != codeMergeOrder || w[0].Position.Line != 5 {
		t.Errorf("merge key: warnings %v", w)
	}
	parent := &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Name: "s"}, Annotations: map[string]string{Annotation: "a: 1\na: 2\n"}}
	d := Annotations(parent)[0]
	if string(d.JSON) != `{"metadata":{},"spec":{"a":2}}` || len(d.Warnings) != 1 || d.Warnings[0].Object != parent.Ref {
		t.Errorf("duplicate key in an annotation: %s, warnings %v", d.JSON, d.Warnings)
	}
}

// kubectlObjects reads a stream with kubectl's libraries. It returns false unless all documents are objects.
func kubectlObjects(text []byte) (objects []map[string]any, ok bool) {
	for r := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))); ; {
		doc, err := r.Read()
		if err != nil {
			return objects, errors.Is(err, io.EOF)
		}
		var o map[string]any
		converted, err := kubeyaml.YAMLToJSON(doc)
		if err != nil || json.Unmarshal(converted, &o) != nil || o["kind"] != nil || o["Kubernetes"] != nil {
			return nil, false
		}
		// kubectl silently drops text that follows the first value of a document.
		if _, err := parse(doc); err != nil {
			return nil, false
		}
		if o != nil {
			objects = append(objects, o)
		}
	}
}

// outsideComparison matches the non-specific tag "!", which yaml.Node does not record, line breaks that kubectl's
// splitter and parser disagree on, and separators that kubectl only recognizes after a non-empty document.
var outsideComparison = regexp.MustCompile(`!([^!a-z]|$)|\r[^\n]|[\x{85}\x{2028}\x{2029}\x{feff}]|(^|---.*\n)---[^ \n]`)

// compareWithKubectl reports whether the text was compared.
func compareWithKubectl(t *testing.T, text []byte) bool {
	t.Helper()
	if !utf8.Valid(text) || outsideComparison.Match(text) {
		return false
	}
	want, ok := kubectlObjects(text)
	if !ok {
		return false
	}
	var got []map[string]any
	for _, d := range Documents("f", text) {
		if d.Err != nil {
			if d.Err.Code == SyntaxYAML {
				t.Fatalf("%q: kubectl reads %v, got %s", text, want, d.Err)
			}
			return false // a limit, or text that kubectl would drop
		}
		var o map[string]any
		if json.Unmarshal(d.JSON, &o) != nil {
			return false // a JSON number that is out of range
		}
		got = append(got, o)
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%q:\ngot     %v\nkubectl %v", text, got, want)
	}
	return true
}

func TestGeneratedYAMLMatchesKubectl(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	keys := []string{"a", "b", "y", "Off", "010", "1e3", "3.14159265358979", "'n'", "2001-12-14", "<<", "<<"}
	values := append([]string{"~", "12000.0", "0o17", "1_0", "1:30", "!!str no", "!!bool yes", "!!float 1", "*p", "[*q, N]", "|\n  x", ">-\n  x\n  z"}, keys...)
	merges := []string{"*p", "*q", "[*p, *q]", "[*q, *p]", "{b: 7, <<: *q, 8: 9}"}
	for range 1000 {
		var text []byte
		for range 1 + r.IntN(2) {
			text = append(text, "p: &p {a: 1, b: 2}\nq: &q {a: 3, <<: *p, b: 4, on: 5}\n"...)
			for _, k := range r.Perm(len(keys))[:4] {
				from := values
				if keys[k] == "<<" {
					from = merges
				}
				text = fmt.Appendf(text, "%s: %s\n", keys[k], from[r.IntN(len(from))])
			}
			text = append(text, []string{"---\n", "---# c\n", "--- \r\n"}[r.IntN(3)]...)
		}
		if !compareWithKubectl(t, text) {
			t.Fatalf("%q was not compared", text)
		}
	}
}

func FuzzKubectl(f *testing.F) {
	for _, text := range seeds {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) <= 4096 {
			compareWithKubectl(t, text)
		}
	})
}

// The expected names are those that kubectl 1.34 does not list for "kubectl label --local".
func TestObjectsThatKubectlDropsGetAWarning(t *testing.T) {
	t.Parallel()
	const a, b, c = `{"apiVersion":"v1","kind":"K","metadata":{"name":"a"}}` + "\n", `{"apiVersion":"v1","kind":"K","metadata":{"name":"b"}}` + "\n",
		`{"apiVersion":"v1","\u006bind":"K","metadata":{"name":"c"}}` + "\n"
	const block = "apiVersion: v1\nkind: K\nmetadata: {name: block}\n"
	for name, x := range map[string]struct{ text, dropped string }{
		"end marker":                    {block + "...\n" + a + "---\n" + b, "a"},
		"end marker before a separator": {block + "...\n---\n" + a + "...\n", ""},
		"JSON lines":                    {"\n " + a + b + c, ""},
		"JSON lines after a comment":    {"# generated\n" + a + b + c, "bc"},
		"JSON lines after a separator":  {a + "---\n" + b + c, "c"},
		"separator after JSON lines":    {a + b + "---\n" + c, "c"},
		"object on the separator":       {block + "--- " + a, "a"},
		"comment on the separator":      {block + "--- # next\n" + a, ""},
		"another program's file":        {"a: 1\n...\nb: 2\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var streamed, cached []Document
			if err := Stream("f", strings.NewReader(x.text), func(docs []Document) { streamed = append(streamed, docs...) }); err != nil {
				t.Fatal(err)
			}
			isKnown := func(text []byte) bool { return bytes.Count(text, []byte("apiVersion")) == 1 }
			Batches("f", []byte(x.text), isKnown, func(docs []Document) { cached = append(cached, docs...) })
			for reader, docs := range map[string][]Document{"Documents": Documents("f", []byte(x.text)), "Stream": streamed, "Batches": cached} {
				dropped := ""
				for _, d := range docs {
					if len(d.Warnings) == 1 && d.Warnings[0].Code == NotApplied {
						dropped += stringAt(member(d.JSON, "metadata"), "name")
					}
				}
				if dropped != x.dropped {
					t.Errorf("%s reports %q, want %q", reader, dropped, x.dropped)
				}
			}
		})
	}
}

func TestEscapedKeysAreReadAsInKubectl(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"apiVersion":"v1","kind":"K","\u0069tems":[{"a":1}]}`:                    `1 !CH-FILE-012@1`,
		`{"\u0061piVersion":"v1","\u006bind":"K","items":[{"a":1}]}`:               `1 !CH-FILE-012@1`,
		`{"kind":"List","items":[{"apiVersion":"v1","kind":"K","\u0069tems":[]}]}`: `1 !CH-FILE-012@1`,
		`{"\u006bind":"L\u0069st","\u0069tems":[{"a":1}]}`:                         `1 {"a":1}`,
		`{"apiVersion":"v1","kind":"K","Items":[]}`:                                `1 {"apiVersion":"v1","kind":"K","Items":[]}`,
	} {
		if got := strings.TrimSpace(show(Documents("f", []byte(text)))); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
