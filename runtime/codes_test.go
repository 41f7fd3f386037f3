package runtime_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A package that cannot import a code names its ID. After a typo, that comparison would be false without any error.
func TestEveryCodeIDInTheSourceIsDeclared(t *testing.T) {
	literal := regexp.MustCompile(`(Code\()?"(CH-[A-Z]+-\d+)"`)
	commentLine := regexp.MustCompile(`(?m)^\s*//.*`)
	isDeclared, usedIn := map[string]bool{}, map[string]string{}
	for _, p := range packages(t) {
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range literal.FindAllStringSubmatch(commentLine.ReplaceAllString(string(source), ""), -1) {
				id := match[2]
				isDeclared[id] = isDeclared[id] || match[1] != ""
				usedIn[id] = filepath.Join(p.ImportPath, name)
				if match[1] == "" && strings.HasPrefix(p.ImportPath, module+"/runtime") && p.Name != "problem" {
					t.Errorf("%s names %s; use a predicate of package problem", usedIn[id], id)
				}
			}
		}
	}
	if len(usedIn) == 0 {
		t.Fatal("the source has no diagnostic code")
	}
	for id, file := range usedIn {
		if !isDeclared[id] {
			t.Errorf("%s names %s, which no package declares", file, id)
		}
	}
}
