package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// embeddingData has a program that embeds the compiler, and its input.
const embeddingData = "runtime/compiler/testdata/"

// buildEmbeddingProgram builds another Go module that requires the release. Like buildProgram, it gets the release as an overlay.
func (r release) buildEmbeddingProgram() (binary string, err error) {
	source, sourceErr := os.ReadFile(embeddingData + "outside/main.go")
	sums, sumsErr := os.ReadFile("go.sum")
	tree, treeErr := os.Getwd()
	if err := errors.Join(sourceErr, sumsErr, treeErr); err != nil {
		return "", err
	}
	dir := filepath.Join(r.work, "embedding")
	goMod := fmt.Appendf(nil, "module example.com/embedding\n\ngo 1.27.0\n\nrequire %s %s\n\nreplace %[1]s => %[3]q\n", r.Path, r.Version.Version, tree)
	if err := writeFiles(dir, map[string][]byte{"main.go": source, "go.mod": goMod, "go.sum": sums}); err != nil {
		return "", err
	}
	binary = filepath.Join(dir, "embedding")
	return binary, goBuild([]string{"GOWORK=off"}, "-C", dir, "-mod=mod", "-overlay", filepath.Join(r.work, "overlay.json"), "-ldflags=-s -w", "-o", binary, ".")
}

// compareEmbeddingProgram checks that the program and `chancery compile` agree, without and with a denied guard.
func (r release) compareEmbeddingProgram() error {
	program, err := r.buildEmbeddingProgram()
	if err != nil {
		return err
	}
	compile := []string{"compile", "--envoy=none", "--cluster-domain=cluster.local", "--policies"}
	for exitCode, args := range [][]string{{"guardrails", "site.yaml"}, {"guardrails", "site.yaml", "denied.yaml"}} {
		want, wantErr := outputOf(filepath.Join(r.work, "chancery"), slices.Concat(compile, args), exitCode)
		got, gotErr := outputOf(program, args, exitCode)
		if err := errors.Join(wantErr, gotErr); err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("for %v, the embedded compiler's output differs from that of chancery compile", args)
		}
	}
	return nil
}

func outputOf(program string, args []string, exitCode int) ([]byte, error) {
	var log bytes.Buffer
	c := exec.Command(program, args...)
	c.Dir, c.Stderr = embeddingData, &log
	out, _ := c.Output() // The exit code shows any error.
	if len(out) == 0 || c.ProcessState.ExitCode() != exitCode {
		return nil, fmt.Errorf("%s printed %d bytes with exit code %d, want %d\n%s", c, len(out), c.ProcessState.ExitCode(), exitCode, &log)
	}
	return out, nil
}
