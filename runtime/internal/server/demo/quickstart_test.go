package demo

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestEmbeddedQuickstartIsCurrent(t *testing.T) {
	read := func(dir string) map[string]string {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		files := map[string]string{}
		for _, e := range entries {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				t.Fatal(err)
			}
			files[e.Name()] = string(text)
		}
		return files
	}
	dir := t.TempDir()
	if err := WriteQuickstart(dir); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(read(dir), read("../../../../testdata/quickstart")) {
		t.Error("the embedded quickstart is out of date; run `go generate ./runtime/internal/server/demo`")
	}
}
