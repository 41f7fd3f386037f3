package manifest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// nestedAliases returns a document in which each level refers to the previous one nine times.
func nestedAliases(first, wrapper string, levels int) string {
	text := "a0: &a0 " + first + "\n"
	for i := range levels {
		text += fmt.Sprintf("a%d: &a%[1]d %s\n", i+1, fmt.Sprintf(wrapper, strings.Repeat(fmt.Sprintf("*a%d,", i), 9)))
	}
	return text
}

var expandingDocuments = map[string]string{
	"empty merges":  nestedAliases("{}", "{<<: [%s]}", 13),
	"empty lists":   nestedAliases("[]", "[%s]", 30),
	"merged values": nestedAliases("{}", "{<<: {k: [%s]}}", 13),
	"long value":    nestedAliases(strings.Repeat("x", 2000), "[%s]", 4),
	"long key":      "k: &k " + strings.Repeat("x", 2000) + "\n" + nestedAliases("{*k : 1}", "[%s]", 4),
	"merge cycle":   "a: &a {<<: [*a, *a]}\n",
}

func annotated(text string) *snapshot.Object {
	return &snapshot.Object{Ref: snapshot.Ref{Kind: "Service"}, Annotations: map[string]string{Annotation: text}}
}

func TestExpansionIsRejected(t *testing.T) {
	for name, text := range expandingDocuments {
		text += "---\nb: &b 1\nc: *b\n"
		for _, docs := range [][]Document{Documents("f", []byte(text)), Annotations(annotated(text))} {
			if len(docs) != 2 || docs[0].Err == nil || (docs[0].Err.Code != TooBig && docs[0].Err.Code != TooDeep) || docs[1].Err != nil {
				t.Errorf("%s: %.200s", name, show(docs))
			}
		}
		if CheckExpansion([]byte(text)) == nil {
			t.Errorf("%s: CheckExpansion accepts it", name)
		}
	}
	if err := CheckExpansion([]byte(nestedAliases("{a: b}", "[%s]", 2))); err != nil {
		t.Errorf("moderate aliases: %v", err)
	}
	parent := annotated(strings.Repeat("{}", 2000))
	parent.Labels = map[string]string{"a": strings.Repeat("x", 4000)}
	if docs := Annotations(parent); len(docs) != 1 || docs[0].Err.Code != TooBig {
		t.Errorf("inherited labels: %d documents", len(docs))
	}
}

func TestLocateCacheMatchesParser(t *testing.T) {
	text := []byte("{a: 1,\nb: 2}")
	first, again := Locate(text, "b"), Locate(text, "b")
	copy(text, "{b: 1,\na: 2}")
	if changed := Locate(text, "b"); first != 1 || again != 1 || changed != 0 {
		t.Errorf("lines %d, %d, %d; want 1, 1, 0", first, again, changed)
	}
}

func BenchmarkLocateInLargeObject(b *testing.B) {
	text := []byte("rules:\n" + strings.Repeat("- {a: b}\n", 10000))
	for b.Loop() {
		Locate(text, "rules[9000].a")
	}
}

// FuzzBounded checks that output, allocations and allocated bytes are linear in the size of the input.
func FuzzBounded(f *testing.F) {
	for _, text := range expandingDocuments {
		f.Add(text)
	}
	f.Add(strings.Repeat(nestedAliases("{}", "{<<: [%s]}", 3)+"---\n", 20))
	f.Add(strings.Repeat(`{"kind":"List","items":[`, 90) + strings.Repeat("]}", 90))
	f.Add(strings.Repeat("[", 12000))
	f.Add(strings.Repeat("{\"a\":\n", 1000))
	f.Fuzz(func(t *testing.T, text string) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, docs := range [][]Document{Documents("f", []byte(text)), Annotations(annotated(text))} {
			output := 0
			for _, d := range docs {
				output += len(d.JSON)
				Locate(d.Text, "a3.k[1].k")
			}
			if limit := 6 * expansionLimit(len(text)); output > limit { // JSON escapes a byte in at most six
				t.Fatalf("%d bytes became %d, limit %d", len(text), output, limit)
			}
		}
		runtime.ReadMemStats(&after)
		size := uint64(len(text) + 200)
		if count, total := after.Mallocs-before.Mallocs, after.TotalAlloc-before.TotalAlloc; count > 300*size || total > 30_000*size {
			t.Fatalf("%d bytes took %d allocations of %d bytes in total", len(text), count, total)
		}
	})
}
