package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// This test is not in package deploy, whose tests run in a network namespace: running controller-gen needs the module proxy.
func TestCRDsAreFresh(t *testing.T) {
	testenv.Slow(t) // The first run builds controller-gen, which takes over a minute.
	expectFresh(t, "crds.yaml", definitions)
}

func TestInstallManifestIsFresh(t *testing.T) {
	expectFresh(t, "install.yaml", manifest)
}

func expectFresh(t *testing.T, name string, generate func(file string) error) {
	t.Helper()
	fresh := filepath.Join(t.TempDir(), name)
	if err := generate(fresh); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(fresh)
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join("..", name))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is out of date; run `make generate`", name)
	}
}
