package adapter

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
)

func TestConftestWrapsOnlyTheEntryPointsOutsideTests(t *testing.T) {
	t.Parallel()
	const rule = "package main\ndeny contains \"no\""
	for name, c := range map[string]struct {
		// files has names and texts. want is the name of the generated Rego module, or "".
		files []string
		want  string
	}{
		"after a test file":   {[]string{"a_test.rego", "package main", "b.rego", rule}, "b.rego#conftest"},
		"rule of a test file": {[]string{"a_test.rego", rule, "b.rego", "package main\nlimit := 1"}, ""},
		"with a syntax error": {[]string{"a.rego", rule, "b.rego", "package main\n}"}, "a.rego#conftest"},
	} {
		t.Run(name, func(t *testing.T) {
			var modules []engine.Module
			for pair := range slices.Chunk(c.files, 2) {
				modules = append(modules, engine.Module{File: pair[0], Text: []byte(pair[1])})
			}
			got := ""
			for _, m := range Conftest(modules) {
				got += m.File
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestConftestAllowsTheOldSyntaxOnlyOutsideChancerysPackages(t *testing.T) {
	t.Parallel()
	const oldRule = "\ndeny[msg] { msg := \"no\" }"
	modules := []engine.Module{{File: "a.rego", Text: []byte("package main" + oldRule)}, {File: "b.rego", Text: []byte("package chancery.route.b" + oldRule)}}
	Conftest(modules)
	if !modules[0].RegoV0 || modules[1].RegoV0 {
		t.Errorf("RegoV0 is %t for package main and %t for a route policy", modules[0].RegoV0, modules[1].RegoV0)
	}
}
