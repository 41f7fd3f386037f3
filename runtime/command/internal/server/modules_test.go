package server

import (
	"os"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestModuleDryRunLeavesThePreviousVersionsAlone(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/m.wasm", wasmtest.Guest{}.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	m, err := modules.New(modules.Options{Folder: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	s, err := files.Load([]string{"-"}, strings.NewReader(
		"{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m}, spec: {hostname: '*', prefix: /, service: web}}"))
	if err != nil {
		t.Fatal(err)
	}
	srv := &process{Env: &cli.Env{Settings: &settings.Settings{}}, modules: m, fallbacks: &evaluate.Shared{}}
	srv.validateModules("")
	m.Take(s)
	if err := m.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m.Reports()[0].Live == nil {
		t.Fatalf("the Wasm module did not pass its dry run: %v", m.Findings())
	}
	if srv.fallbacks.History() != nil {
		t.Error("the dry run is recorded as the served configuration")
	}
}
