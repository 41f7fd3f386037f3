package runtime_test

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestLimitsPage compares the figures in docs/reference/security.md with the constants that enforce them.
func TestLimitsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/security.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ row, text, dir, name string }{
		{"Manifest file", "above %s", "snapshot/source/files", "streamAbove"},
		{"One document", "| %s;", "snapshot/manifest", "MaxFile"},
		{"YAML document", "| %s", "snapshot/manifest", "maxYAMLDocument"},
		{"YAML document", "and %s list", "snapshot/manifest", "maxEntries"},
		{"Fields of a RoutePolicy", "than %s errors", "runtime/internal/evaluate/salvage", "maxErrors"},
		{"Fields of a RoutePolicy", "| %s;", "runtime/internal/evaluate/salvage", "maxFields"},
		{"Route test file", "| %s", "snapshot/manifest", "MaxFile"},
		{"Route test file", "and %s list", "snapshot/manifest", "maxEntries"},
		{"Dump for", "| %s MiB", "runtime/internal/analysis/running", "maxSizeMiB"},
		{"Nesting of mappings", "| %s levels", "snapshot/manifest", "MaxDepth"},
		{"Unparsable documents", "| %s;", "snapshot/manifest", "maxFailures"},
		{"Decoding or schema", "first %s are", "snapshot/api", "maxDiagnostics"},
		{"Object name", "| %s characters", "snapshot/api", "maxLength"},
		{"File read by", "| %s", "snapshot/manifest", "MaxFile"},
		{"Policy source", "| %s files", "policies/supply", "maxFiles"},
		{"Policy source", " %s each", "policies/supply", "maxFile"},
		{"Policy source", " %s in total", "policies/supply", "maxTotal"},
		{"Rego module", "| %s", "policies/engine", "maxModule"},
		{"Rego module", "(%s for a tenant", "policies/engine", "maxTenantModule"},
		{"Rego module", " %s levels", "policies/engine", "maxDepth"},
		{"Wasm module", "| %s", "wasm", "maxModuleBytes"},
		{"Wasm module", "manifest of %s", "wasm", "maxManifestBytes"},
		{"Settings file", "| %s", "runtime/internal/settings", "maxFileSize"},
	} {
		_, row, _ := strings.Cut(string(page), "\n| "+c.row)
		row, _, _ = strings.Cut(row, "\n")
		if want := fmt.Sprintf(c.text, figure(constantValue(t, c.dir, c.name))); !strings.Contains(row, want) {
			t.Errorf("row %q of docs/reference/security.md must contain %q (%s in %s)", c.row, want, c.name, c.dir)
		}
	}
}

// constantValue reads an integer constant from the source of a package, because most limits are not exported.
func constantValue(t *testing.T, dir, name string) int64 {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^\s*(?:const )?` + name + ` += (\d.*)`)
	files, _ := filepath.Glob("../" + dir + "/*.go")
	for _, file := range files {
		source, _ := os.ReadFile(file)
		if m := declaration.FindSubmatch(source); m != nil && !strings.HasSuffix(file, "_test.go") {
			v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, string(m[1]))
			if err != nil {
				t.Fatal(err)
			}
			n, _ := constant.Int64Val(v.Value)
			return n
		}
	}
	t.Fatalf("%s has no constant %s", dir, name)
	return 0
}

func figure(n int64) string {
	switch {
	case n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	case n%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return withCommas(n)
}

func withCommas(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
