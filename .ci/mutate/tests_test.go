package main

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestPackageWithoutTestsGetsThoseOfItsNearestImporters(t *testing.T) {
	t.Parallel()
	const untested = "runtime/internal/preview"
	if tests, _ := filepath.Glob("../../" + untested + "/*_test.go"); tests != nil {
		t.Fatalf("%s has tests now; choose a package that has none", untested)
	}
	for file, wantsCommand := range map[string]bool{untested + "/preview.go": true, "xds/server.go": false} {
		out, err := exec.Command("../changed-packages", "--files", file).Output()
		packages := strings.Fields(string(out))
		if err != nil || slices.Contains(packages, "./runtime/command") != wantsCommand || slices.Contains(packages, "./runtime/deploy") {
			t.Errorf("%s selects %v (%v)", file, packages, err)
		}
	}
}
