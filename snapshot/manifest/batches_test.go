package manifest

import (
	"fmt"
	"slices"
	"testing"
)

func TestBatchesEqualDocuments(t *testing.T) {
	var text []byte
	for i := range 2500 {
		text = fmt.Appendf(text, "---\nkind: K\nname: n%d\n%s", i, []string{"", "a: |\n  b\n", "a: [\n", "a: b\n"}[i%97%4])
	}
	want, count, batches := Documents("f", text), 0, 0
	Batches("f", text, func([]byte) bool { return false }, func(docs []Document) {
		batches++
		for _, d := range docs {
			if w := want[count]; string(d.JSON) != string(w.JSON) || d.Position != w.Position || (d.Err == nil) != (w.Err == nil) {
				t.Fatalf("document %d is %+v, want %+v", count, d, w)
			}
			count++
		}
	})
	if count != 2500 || batches != 3 {
		t.Errorf("got %d documents in %d batches", count, batches)
	}
}

func TestBatchesDoNotParseKnownDocuments(t *testing.T) {
	const text = "a: 1\n---\nb: 2\n---\nkind: List\nitems:\n- c: 3\n"
	isKnown := func(text []byte) bool { return string(text) == "b: 2\n" }
	var got []string
	Batches("f", []byte(text), isKnown, func(docs []Document) {
		for _, d := range docs {
			got = append(got, fmt.Sprintf("%d %v %s", d.Position.Line, d.IsStandalone, d.JSON))
		}
	})
	if want := []string{`1 true {"a":1}`, "3 true ", `7 false {"c":3}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
