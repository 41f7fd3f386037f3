package runtime_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// smallPackage has 90 lines, and refers to the compiler, its result and the evaluator.
const smallPackage = module + "/runtime/quarantine"

// maxFunctions leaves room for new code, but not for a B-tree, which adds over 100 functions.
const maxFunctions = 450

// textSymbol matches the functions in the output of `go tool nm`, and captures a generic one's name without its type arguments.
var textSymbol = regexp.MustCompile(`(?m)^\s*[0-9a-f]+ [Tt] ([^\[\n]+)`)

func TestSmallPackageCompilesFewFunctions(t *testing.T) {
	t.Parallel()
	archive := goOutput(t, "list", "-export", "-f", "{{.Export}}", smallPackage)
	functions := textSymbol.FindAllStringSubmatch(goOutput(t, "tool", "nm", strings.TrimSpace(archive)), -1)
	if len(functions) == 0 {
		t.Fatalf("the archive of %s has no functions", smallPackage)
	}
	if len(functions) <= maxFunctions {
		return
	}
	counts := map[string]int{}
	for _, function := range functions {
		counts[function[1]]++
	}
	t.Errorf("%s compiles %d functions, want at most %d. Put the new generic type behind an interface.", smallPackage, len(functions), maxFunctions)
	for name, count := range counts {
		if count > 5 {
			t.Logf("%4d %s", count, name)
		}
	}
}

func goOutput(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command("go", args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}
