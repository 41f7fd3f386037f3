package manifest

import (
	"fmt"
	"testing"
)

func TestBatchesEqualDocuments(t *testing.T) {
	var text []byte
	for i := range 2500 {
		text = fmt.Appendf(text, "---\nkind: K\nname: n%d\n%s", i, []string{"", "a: |\n  b\n", "a: [\n", "a: b\n"}[i%97%4])
	}
	want, count, batches := Documents("f", text), 0, 0
	Batches("f", text, func(docs []Document) {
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
