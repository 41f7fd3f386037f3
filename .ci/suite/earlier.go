package main

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

const modulePrefix = "github.com/chancery-gateway/chancery/"

// results has the last action of each top-level test, by directory and name. The name "" stands for the package.
type results map[string]map[string]string

// parseResults reads the output of one or more runs of `go test -json`.
func parseResults(events []byte) *results {
	all := results{}
	for line := range bytes.Lines(events) {
		var e struct{ Action, Package, Test string }
		if json.Unmarshal(line, &e) != nil || e.Action == "output" {
			continue
		}
		dir := strings.TrimPrefix(e.Package, modulePrefix)
		if all[dir] == nil {
			all[dir] = map[string]string{}
		}
		// A test passes although it skips a subtest, but that fails CI.
		name, _, isSubtest := strings.Cut(e.Test, "/")
		startsAgain := e.Action == "run" && !isSubtest
		continues := all[dir][name] != "skip" && !isSubtest
		if startsAgain || continues || e.Action == "skip" {
			all[dir][name] = e.Action
		}
	}
	return &all
}

// unpassed returns the tests that failed, were skipped or did not run. If a package has failed outside its tests, it returns all.
func (r results) unpassed(dir string, tests []string) []string {
	packagePassed := r[dir][""] == "pass"
	left := slices.DeleteFunc(slices.Clone(tests), func(name string) bool {
		neverRuns := packagePassed && r[dir][name] == "" // such as an example without output
		return neverRuns || r[dir][name] == "pass"
	})
	if len(left) == 0 && !packagePassed {
		return tests
	}
	return left
}
