//go:build unix

package files

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// codesByFile returns the code and file of each diagnostic.
func codesByFile(s *snapshot.Snapshot, dir string) string {
	var all []string
	for _, d := range s.Findings() {
		file := strings.TrimPrefix(strings.TrimPrefix(d.Position.File, dir), string(filepath.Separator))
		all = append(all, d.Code.ID+" "+file)
	}
	return strings.Join(all, ", ")
}

// A path without manifests is reported, and so is a special file that would block.
func TestPathsWithoutManifestsAreReported(t *testing.T) {
	dir := tree(t, "empty/notes.txt", "no manifest", "hollow/none.yaml", "# nothing\n", "ones/a.yaml", mapping("a", "/a"), "twice/a.yaml", mapping("b", "/b"))
	if err := syscall.Mkfifo(filepath.Join(dir, "ones", "pipe.yaml"), 0o600); err != nil {
		t.Skip(err)
	}
	if err := os.Symlink("/dev/zero", filepath.Join(dir, "ones", "zero.yaml")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ paths, stdin, want, mappings string }{
		{"empty", "", "CH-FILE-026 empty", ""},
		{"hollow", "", "", ""}, // an explicit way to declare no objects
		{"hollow/none.yaml", "", "CH-FILE-026 hollow/none.yaml", ""},
		{"-", "# nothing\n", "CH-FILE-026 <stdin>", ""},
		{"-", mapping("c", "/c"), "", "c"},
		{"ones", "", "CH-FILE-020 ones/pipe.yaml, CH-FILE-020 ones/zero.yaml", "a"},
		{"empty twice", "", "CH-FILE-026 empty", "b"},
	} {
		var paths []string
		for p := range strings.FieldsSeq(c.paths) {
			if p != "-" {
				p = filepath.Join(dir, p)
			}
			paths = append(paths, p)
		}
		s, err := Load(paths, strings.NewReader(c.stdin))
		if err != nil {
			t.Fatal(err)
		}
		if got := codesByFile(s, dir); got != c.want || names(s) != c.mappings {
			t.Errorf("%s: %q and Mappings %q, not %q and %q", c.paths, got, names(s), c.want, c.mappings)
		}
	}
}

// Replacing a directory with an empty one retains its objects. Deleting the files one by one removes them.
func TestDirectoryReplacedByEmptyDirectory(t *testing.T) {
	root := tree(t, "m/sub/a.yaml", mapping("a", "/a"), "m/b.yaml", mapping("b", "/b"))
	dir := filepath.Join(root, "m")
	w := watching(t, Options{}, dir)
	emptied := func(what string) {
		t.Helper()
		s := w.until(what, func(s *snapshot.Snapshot) bool { return codesByFile(s, root) == "CH-FILE-027 m" })
		if names(s) != "a b" {
			t.Fatalf("%s: there are Mappings %q", what, names(s))
		}
	}
	if err := os.Rename(dir, filepath.Join(root, "old")); err != nil { // like a deletion, but atomic
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	emptied("the folder is another")
	write(t, filepath.Join(dir, "a.yaml"), mapping("a", "/a")+"---\n"+mapping("b", "/b"))
	w.until("a manifest is back", func(s *snapshot.Snapshot) bool { return names(s) == "a b" && codesByFile(s, root) == "" })
	if err := os.Rename(dir, filepath.Join(root, "aside")); err != nil {
		t.Fatal(err)
	}
	w.until("the directory is moved away", func(s *snapshot.Snapshot) bool { return names(s) == "a b" && codesByFile(s, root) == "CH-FILE-020 m" })
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	emptied("an empty one is in its place")
	write(t, filepath.Join(dir, "none.yaml"), "")
	w.until("a file declares no objects", func(s *snapshot.Snapshot) bool { return names(s) == "" && codesByFile(s, root) == "" })
	write(t, filepath.Join(dir, "a.yaml"), mapping("a", "/a"))
	w.mappings("a")
	for _, name := range []string{"none.yaml", "a.yaml"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	w.until("each file is deleted", func(s *snapshot.Snapshot) bool { return names(s) == "" && codesByFile(s, root) == "CH-FILE-026 m" })
}

// A file that becomes a pipe keeps its objects and does not block the source.
func TestAFileThatBecomesAPipe(t *testing.T) {
	dir := tree(t, "a.yaml", mapping("a", "/a"), "b.yaml", mapping("b", "/b"))
	w := watching(t, Options{}, dir)
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Skip(err)
	}
	if err := os.Rename(filepath.Join(dir, "pipe"), filepath.Join(dir, "a.yaml")); err != nil {
		t.Fatal(err)
	}
	w.until("the pipe is reported", func(s *snapshot.Snapshot) bool {
		return names(s) == "a b" && strings.Contains(codesByFile(s, dir), "CH-FILE-020 a.yaml")
	})
	write(t, filepath.Join(dir, "b.yaml"), mapping("b", "/b")+"---\n"+mapping("c", "/c"))
	w.mappings("a b c")
}
