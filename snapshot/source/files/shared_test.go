package files

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/memo"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// loadMapping returns the Mapping "a" of a directory.
func loadMapping(t *testing.T, r *Reader, dir string) *snapshot.Object {
	t.Helper()
	s, err := r.Load([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s.Get(v3alpha1.KindMapping, "default", "a")
}

func TestEqualObjectsShareTheirSpecButNoPosition(t *testing.T) {
	defer memo.Begin()()
	dir := tree(t, "b.yaml", "# moved\n\n"+mapping("a", "/a/"))
	want := snapshot.Position{File: filepath.Join(dir, "b.yaml")}
	first := loadMapping(t, new(Reader), tree(t, "a.yaml", mapping("a", "/a/")))
	want.Line = first.Source.Position.Line + 2
	second := loadMapping(t, new(Reader), dir)
	testenv.Equal(t, "position", second.Source.Position, want)
	if first.Spec != second.Spec {
		t.Error("the object was decoded again")
	}
}

func TestStreamedFileLeavesNoSharedObject(t *testing.T) {
	defer memo.Begin()()
	padding := strings.Repeat("# "+strings.Repeat("x", 1021)+"\n", streamAbove/1024+1)
	streamed := loadMapping(t, new(Reader), tree(t, "a.yaml", padding+mapping("a", "/a/")))
	if small := loadMapping(t, new(Reader), tree(t, "a.yaml", mapping("a", "/a/"))); small.Spec == streamed.Spec {
		t.Error("the objects of a streamed file stay in memory")
	}
}

func TestKnownTextIsNotReadAgain(t *testing.T) {
	r := &Reader{Text: func(string) []byte { return []byte(mapping("a", "/known/")) }}
	o := loadMapping(t, r, tree(t, "a.yaml", mapping("a", "/file/")))
	testenv.Equal(t, "prefix", o.Spec.(*v3alpha1.MappingSpec).Prefix, "/known/")
}
