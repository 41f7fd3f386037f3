package files

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestOnlyForeignFilesAreSkipped(t *testing.T) {
	good := mapping("a", "/")
	for severity, texts := range map[snapshot.Severity][]string{
		snapshot.Info: {
			"replicas: 2\n", "apiVersion: v2\nname: chart\n", "- op: add\n  path: /spec\n", "a: !ENV B\n", "{\"a\": 1, // c\n}", "a: {{ .b }}\n",
			"apiVersion: batch/v1\nkind: Job\nmetadata: {generateName: a-}\nspec: {}\n",
			"apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\npatches: [{target: {kind: Mapping}}]\n",
			"apiVersion: networking.istio.io/v1\nkind: Gateway\nmetadata: {name: a}\n",
			"apiVersion: kyverno.io/v1\nkind: Policy\nmetadata: {name: a}\n",
			"apiVersion: getambassador.io/v3alpha1\nkind: RateLimit\nmetadata: {name: a}\n",
		},
		snapshot.Warning: {"a: b: c\n", "apiVersion: networking.k8.io/v1\nkind: Ingress\nmetadata: {name: a}\n", "apiVersion: v1\nkind: Servce\nmetadata: {name: a}\n"},
		snapshot.Error: {
			good + "a: b: c\n", good + "a: {{ .b }}\n", good + "a: !ENV B\n", good[:38], good[38:], good + "---\nbypass_auth: false\n",
			strings.Replace(good, "kind", "Kind", 1), strings.Replace(good, "Mapping", "Maping", 1), strings.ToUpper(good),
			strings.Replace(good, "getambassador", "ambassador", 1),
			"- " + strings.ReplaceAll(good, "\n", "\n  "), "stray:\n  " + strings.ReplaceAll(good, "\n", "\n  "), strings.ReplaceAll(good, "", "\x00"),
			"apiVersion: v1\nkind: list\nitems:\n- " + strings.ReplaceAll(good, "\n", "\n  "),
			"metadata: {name: a}\nspec: {}\n", "apiVersion: v1\nkind: List\nitems: {a: b}\n",
			"apiVersion: chancery.dev/v1alpha1\nkind: Polcy\nmetadata: {name: a}\n",
			"apiVersion: example.com/v1\nkind: Guard\nmetadata: {name: a}\nspec: [\n", "apiVersion: example.com/v1\nkind: Guard\nspec: {}\n",
		},
	} {
		for _, text := range texts {
			s, err := (&Reader{Unrendered: true}).Load([]string{tree(t, "a.yaml", text)}, nil)
			if err != nil || len(s.Findings()) == 0 {
				t.Fatalf("%q: no diagnostic, error %v", text, err)
			}
			worst := slices.MinFunc(s.Findings(), func(a, b snapshot.Diagnostic) int { return int(a.Severity) - int(b.Severity) })
			if worst.Severity != severity {
				t.Errorf("%q: got %s, want %s", text, worst, severity)
			}
		}
	}
}

func TestDamagedManifestIsNotReclassified(t *testing.T) {
	var r Reader
	before := r.read("a.yaml", false, strings.NewReader(mapping("a", "/")), nil)
	if c := r.read("a.yaml", false, strings.NewReader("404: Not Found\n"), before); c.foreign || !c.broken() {
		t.Errorf("foreign = %v, broken = %v", c.foreign, c.broken())
	}
}

// heapProbe is an empty reader that records the live heap when it is read.
type heapProbe struct{ live int64 }

func (p *heapProbe) Read([]byte) (int, error) {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	p.live = int64(stats.HeapAlloc)
	return 0, io.EOF
}

//test:norace
func TestLargeListIsStreamed(t *testing.T) {
	payload := strings.Repeat("QUJD", 25_000)
	const route = `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"last"},"spec":{"prefix":"/","service":"s"}}`
	for _, f := range []struct{ header, item, itemEnd, footer string }{
		{"apiVersion: v1\nitems:\n", "- apiVersion: v1\n  kind: %s\n  metadata:\n    name: o%d\n  data:\n    a: ", "\n", "- " + route + "\nkind: List\n"},
		{`{"apiVersion":"v1","items":[`, `{"apiVersion":"v1","kind":"%s","metadata":{"name":"o%d"},"data":{"a":"`, `"}},`, route + `],"kind":"List"}`},
	} {
		var start, end heapProbe
		parts := []io.Reader{&start, strings.NewReader(f.header)}
		for i := range 360 {
			item := fmt.Sprintf(f.item, []string{"Secret", "ConfigMap", "Pod"}[i%3], i)
			parts = append(parts, strings.NewReader(item), strings.NewReader(payload), strings.NewReader(f.itemEnd))
		}
		s, err := Load([]string{"-"}, io.MultiReader(append(parts, &end, strings.NewReader(f.footer))...))
		if err != nil {
			t.Fatal(err)
		}
		if found := s.Findings(); names(s) != "last" || s.Len(snapshot.KindSecret) != 120 || len(found) != 1 || !strings.HasSuffix(found[0].Message, "120 Pod") {
			t.Errorf("Mappings %q, diagnostics %v", names(s), found)
		}
		if grown := end.live - start.live; grown > 10<<20 {
			t.Errorf("reading 36 MB keeps %d bytes", grown)
		}
	}
}
