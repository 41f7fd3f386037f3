package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestSchemasAreCurrent(t *testing.T) {
	testenv.Integration(t)
	want, err := extract()
	files, _ := filepath.Glob("../schemas/*.json")
	if err != nil || len(files) != len(want) {
		t.Fatalf("%d files for %d schemas, error %v", len(files), len(want), err)
	}
	for _, name := range files {
		if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want[filepath.Base(name)]) {
			t.Errorf("%s is stale (%v); run go generate ./runtime/internal/input/gatewayschema", name, err)
		}
	}
}
