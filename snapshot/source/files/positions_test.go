package files

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestCachedPositionFollowsTheObjectAndItsField(t *testing.T) {
	t.Parallel()
	var cache positionCache
	for _, step := range []struct {
		name, text  string
		start, want int
	}{
		{"first", "spec:\n  rego: |\n    x\n", 10, 11},
		{"unchanged", "spec:\n  rego: |\n    x\n", 10, 11},
		{"object moved", "spec:\n  rego: |\n    x\n", 20, 21},
		{"field moved", "spec:\n  other: 1\n  rego: |\n    x\n", 20, 22},
	} {
		d := snapshot.Diagnostic{Path: "spec.rego"}
		cache.resolve(snapshot.Source{Position: snapshot.Position{File: "a.yaml", Line: step.start}, Text: []byte(step.text)}, &d)
		cache.sweep()
		if want := (snapshot.Position{File: "a.yaml", Line: step.want}); d.Position != want {
			t.Errorf("%s: got %s, want %s", step.name, d.Position, want)
		}
	}
}
