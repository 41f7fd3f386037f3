package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEachTestIsInOneSuite(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "wasm"), 0o700); err != nil {
		t.Fatal(err)
	}
	const source = `package wasm
func TestMain(m *testing.M)        {}
func TestUnit(t *testing.T)        {}
func FuzzReader(f *testing.F)      {}
func ExampleNew()                  {}
func TestCluster(t *testing.T)     { fixture{}.start(t) }
func TestHotSwaps(t *testing.T)    {}
func TestHostileSoak(t *testing.T) { testenv.Integration(t) }
func (fixture) start(t *testing.T) { kubetest.Oldest(t) }
`
	if err := os.WriteFile(filepath.Join(root, "wasm", "a_test.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	for s, want := range map[suite]string{
		{name: quick}:                        "TestUnit FuzzReader ExampleNew TestHotSwaps",
		{name: integration}:                  "TestCluster TestHostileSoak",
		{name: quick, skipRaced: true}:       "TestUnit FuzzReader ExampleNew",
		{name: integration, skipRaced: true}: "TestCluster",
		{name: race, skipRaced: true}:        "TestHotSwaps TestHostileSoak",
	} {
		if got, err := s.tests(root, "wasm"); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%+v has %v (%v), want %s", s, got, err, want)
		}
	}
}

// A renamed package or test must not leave the race suite unnoticed.
func TestRacePatternsMatch(t *testing.T) {
	for dir, rule := range raced {
		tests, err := suite{name: race}.tests("../..", dir)
		if err != nil || len(tests) == 0 {
			t.Errorf("%s has no tests (%v)", dir, err)
		}
		for part := range strings.SplitSeq(rule.only, "|") {
			if !slices.ContainsFunc(tests, regexp.MustCompile(part).MatchString) {
				t.Errorf("no test of %s matches %s", dir, part)
			}
		}
	}
}

// A renamed test must not leave its sample unnoticed, and a sample must not lose a test for both suites.
func TestSamplesMoveTestsToTheIntegrationSuite(t *testing.T) {
	for dir, sample := range samples {
		tests := func(s suite) []string { return slices.Sorted(slices.Values(must(s.tests("../..", dir)))) }
		sampled := tests(suite{name: quick, wholeTree: true})
		if want := slices.Sorted(slices.Values(sample)); !slices.Equal(sampled, want) {
			t.Errorf("%s has the quick tests %v, want %v", dir, sampled, want)
		}
		named := tests(suite{name: quick})
		if len(named) <= len(sampled) {
			t.Errorf("%s has only %d quick tests if it is named", dir, len(named))
		}
		got := len(sampled) + len(tests(suite{name: integration, wholeTree: true}))
		if want := len(named) + len(tests(suite{name: integration})); got != want {
			t.Errorf("both suites have %d tests of %s, want %d", got, dir, want)
		}
	}
}

func TestLongTestsAndCostlyPackagesExist(t *testing.T) {
	for _, dir := range costlyPackages {
		if len(must(suite{name: quick}.tests("../..", dir))) == 0 {
			t.Errorf("%s has no quick tests", dir)
		}
	}
	found := map[string]int{}
	err := filepath.WalkDir("../..", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if name := entry.Name(); name == "testdata" || (name != ".." && strings.HasPrefix(name, ".")) {
			return fs.SkipDir
		}
		for _, test := range must(readTestFiles(dir)).tests {
			found[test]++
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range longTests {
		if found[test] != 1 {
			t.Errorf("%d tests have the name %s, want 1", found[test], test)
		}
	}
}

func TestKeptBinariesHaveDistinctNames(t *testing.T) {
	dirs := strings.Fields("policies/api snapshot/api snapshot/api/v2 wasm")
	for name, want := range map[string]string{
		quick: "[./policies/api ./wasm] [./snapshot/api ./snapshot/api/v2]",
		race:  "[] [./policies/api ./snapshot/api ./snapshot/api/v2 ./wasm]",
	} {
		if got := fmt.Sprint(suite{name: name}.splitKept(dirs)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestOnlyUnpassedTestsRunAgain(t *testing.T) {
	for name, c := range map[string]struct{ events, want string }{
		"no run":            {"", "A B"},
		"all pass":          {"pass:A pass:B pass:", ""},
		"one fails":         {"pass:A pass:B/x fail:B fail:", "B"},
		"a panic":           {"fail:A fail:", "A B"},
		"an interruption":   {"pass:A run:B pass:B/x", "B"},
		"a skipped subtest": {"skip:A/x run:A/y pass:A pass:B pass:", "A"},
		"TestMain fails":    {"pass:A pass:B fail:", "A B"},
		"a second run":      {"skip:A fail:B fail: run:A pass:A run:B fail:B fail:", "B"},
	} {
		var events []byte
		for event := range strings.FieldsSeq(c.events) {
			action, test, _ := strings.Cut(event, ":")
			events = fmt.Appendf(events, "{\"Action\":%q,\"Package\":%q,\"Test\":%q}\n", action, modulePrefix+"xds", test)
		}
		if got := strings.Join(parseResults(events).unpassed("xds", []string{"A", "B"}), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
