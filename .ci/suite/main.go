// Command suite runs `go test` for one suite of tests: quick, integration or race.
//
//	suite [-skip-raced] -packages PATTERNS NAME [go test flags]
//
// `go test -run` has one pattern for all packages, and test names repeat. So this command also wraps each test binary, through
// `go test -exec`, and gives it the pattern for its own package.
// That turns off Go's test cache, so outside CI the quick suite has no wrapper, and SKIP_INTEGRATION skips the other tests.
//
// If EARLIER_RESULTS names a file with the output of `go test -json`, the tests that have passed there are left out.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// slowest are the packages that start first, so that the others run while they wait.
var slowest = []string{
	"runtime/deploy", "runtime/internal/dev/endtoend", "runtime/command", "snapshot/source/kube", "runtime/internal/server/status",
	"runtime/internal/server/apiext", "xds/validator", "xds",
}

// keptBinaries holds the test binaries between runs. Go does not cache them, but does not link one again whose output file is up to date.
const keptBinaries = "out/tests/"

func main() {
	log.SetFlags(0)
	patterns := flag.String("packages", "./...", "the packages to test")
	skipRaced := flag.Bool("skip-raced", false, "leave out the tests of the race suite")
	root := flag.String("wrap", "", "run a test binary of the module in this `directory`")
	flag.Parse()
	s := suite{name: flag.Arg(0), skipRaced: *skipRaced, wholeTree: slices.Contains(strings.Fields(*patterns), "./...")}
	if !slices.Contains([]string{quick, integration, race}, s.name) {
		log.Fatalf("suite %q must be quick, integration or race", s.name)
	}
	if file := os.Getenv("EARLIER_RESULTS"); file != "" {
		s.earlier = parseResults(must(os.ReadFile(file)))
	}

	if *root != "" {
		command := s.testBinary(*root, flag.Args()[1:])
		log.Fatal(syscall.Exec(must(exec.LookPath(command[0])), command, os.Environ()))
	}
	var failures error
	for _, command := range s.goTests(strings.Fields(*patterns), flag.Args()[1:]) {
		run := exec.Command(command[0], command[1:]...)
		run.Stdout, run.Stderr = os.Stdout, os.Stderr
		failures = errors.Join(failures, run.Run())
	}
	if failures != nil {
		log.Fatal(failures)
	}
}

// goTests returns the commands that test the packages with tests in the suite. The other packages are not even linked.
func (s suite) goTests(patterns, flags []string) (commands [][]string) {
	goCommand := cmp.Or(os.Getenv("GO"), "go")
	root := must(os.Getwd())
	list := exec.Command(goCommand, append([]string{"list", "-f", "{{.Dir}}"}, patterns...)...)
	list.Stderr = os.Stderr
	var dirs []string
	for line := range strings.Lines(string(must(list.Output()))) {
		dir := must(filepath.Rel(root, strings.TrimSpace(line)))
		if len(must(s.tests(root, dir))) > 0 {
			dirs = append(dirs, dir)
		}
	}
	if len(dirs) == 0 {
		log.Fatalf("%s has no tests in the %s suite", strings.Join(patterns, " "), s.name)
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(startOrder(a), startOrder(b)) })

	command := []string{goCommand, "test"}
	usesCache := s.name == quick && !s.skipRaced && os.Getenv("CI") == ""
	if !usesCache {
		wrapper := fmt.Sprintf(`"%s" -wrap "%s" -skip-raced=%t -packages "%s" %s`,
			must(os.Executable()), root, s.skipRaced, strings.Join(patterns, " "), s.name)
		command = append(command, "-exec", wrapper)
	}
	// Go strips only the binaries that it discards. Debug information makes a link a quarter slower.
	keeping := slices.Concat(command, []string{"-o", keptBinaries, "-ldflags=-s -w"})
	kept, others := s.splitKept(dirs)
	if usesCache && s.wholeTree {
		// Without the wrapper, only a command of their own can limit these packages to their samples.
		var sampled, tests []string
		for _, dir := range slices.Sorted(maps.Keys(samples)) {
			sampled = append(sampled, "./"+dir)
			tests = append(tests, samples[dir]...)
		}
		kept = slices.DeleteFunc(kept, func(dir string) bool { return slices.Contains(sampled, dir) })
		commands = append(commands, slices.Concat(keeping, []string{"-run", exactly(tests)}, flags, sampled))
		flags = append([]string{"-skip", exactly(longTests)}, flags...)
	}
	if kept != nil {
		commands = append(commands, slices.Concat(keeping, flags, kept))
	}
	if others != nil {
		commands = append(commands, slices.Concat(command, flags, others))
	}
	return commands
}

// splitKept returns the packages whose binaries go to keptBinaries, and the others. Go names a binary after its directory, so only
// one package of each name can be there. The race suite's binaries would replace those that the other two suites share.
func (s suite) splitKept(dirs []string) (kept, others []string) {
	isTaken := map[string]bool{}
	for _, dir := range dirs {
		name := filepath.Base(majorVersion.ReplaceAllString(dir, ""))
		if s.name == race || isTaken[name] {
			others = append(others, "./"+dir)
			continue
		}
		isTaken[name] = true
		kept = append(kept, "./"+dir)
	}
	return kept, others
}

// majorVersion is left out of a binary's name: that of snapshot/api/v2 is api.test.
var majorVersion = regexp.MustCompile(`/v\d+$`)

// testBinary limits the command of the working directory's test binary to the suite. A -test.run of the user's overrides that.
func (s suite) testBinary(root string, command []string) []string {
	dir := must(filepath.Rel(root, must(os.Getwd())))
	return slices.Insert(command, 1, "-test.run="+exactly(must(s.tests(root, dir))))
}

func startOrder(dir string) int {
	if i := slices.Index(slowest, dir); i >= 0 {
		return i
	}
	return len(slowest)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
