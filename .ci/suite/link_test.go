package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeptBinaryFollowsItsSources(t *testing.T) {
	program := filepath.Join(t.TempDir(), "suite")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	root, cache := t.TempDir(), t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// run returns the binary that is kept afterwards.
	run := func(want string, flags ...string) os.FileInfo {
		t.Helper()
		cmd := exec.Command(program, append([]string{"-keep-binaries", cache, quick, "-v", "-vet=off"}, flags...)...)
		cmd.Dir, cmd.Env = root, append(os.Environ(), "GOWORK=off")
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v, want %q in:\n%s", err, want, out)
		}
		kept, _ := filepath.Glob(filepath.Join(cache, "*", "*"))
		if len(kept) != 1 {
			t.Fatalf("kept %q, want one binary", kept)
		}
		return must(os.Stat(kept[0]))
	}
	write("go.mod", "module example.com/m\n")
	write("a_test.go", `package m; import ("testing"; "example.com/m/word"); func TestWord(t *testing.T) { t.Log(word.Word) }`)
	write("word/word.go", `package word; var Word = "first"`)

	linked, reused := run("first"), run("first")
	if !reused.ModTime().Equal(linked.ModTime()) {
		t.Error("the unchanged binary was linked again")
	}
	write("word/word.go", `package word; var Word = "second"`)
	run("second")
	run("third", "-ldflags=-X=example.com/m/word.Word=third")
}
