package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// testBinaries builds the tests of each package once, with all mutants.
type testBinaries struct {
	dir, overlay string
	built        map[string]*testBinary
}

type testBinary struct {
	pkg, file string
	// marks is the directory with the mutants that these tests reach.
	marks string
	// duration is that of the run without a mutant.
	duration time.Duration
}

// result is the fate of one mutant.
type result struct {
	// caughtBy is the first package whose tests fail, or "".
	caughtBy  string
	isReached bool
}

func (r result) String() string {
	switch {
	case r.caughtBy != "":
		return "caught by " + r.caughtBy
	case r.isReached:
		return "SURVIVED"
	}
	return "SURVIVED, because no test gives the clause its other value"
}

// try runs the tests that reach a mutant, the quickest first, until one fails.
func (t *testBinaries) try(id int, s site) (result, error) {
	packages, err := exec.Command(".ci/changed-packages", "--files", s.file).Output()
	if err != nil {
		return result{}, err
	}
	var reaching []*testBinary
	for pkg := range strings.FieldsSeq(string(packages)) {
		b, err := t.get(pkg)
		if err != nil {
			return result{}, err
		}
		if _, err := os.Stat(filepath.Join(b.marks, strconv.Itoa(id))); err == nil {
			reaching = append(reaching, b)
		}
	}
	slices.SortFunc(reaching, func(a, b *testBinary) int { return cmp.Compare(a.duration, b.duration) })
	for _, b := range reaching {
		// A mutant can cause an endless loop. The margin is for other load on the machine.
		if _, err := b.run(5*b.duration+time.Minute, "MUTANT="+strconv.Itoa(id)); err != nil {
			return result{caughtBy: b.pkg, isReached: true}, nil
		}
	}
	return result{isReached: len(reaching) > 0}, nil
}

// get builds a package's tests, and requires that they pass without a mutant.
func (t *testBinaries) get(pkg string) (*testBinary, error) {
	if b := t.built[pkg]; b != nil {
		return b, nil
	}
	name := filepath.Join(t.dir, strconv.Itoa(len(t.built)))
	b := &testBinary{pkg: pkg, file: name + ".test", marks: name + ".marks"}
	if err := os.Mkdir(b.marks, 0o700); err != nil {
		return nil, err
	}
	if err := goCommand("test", "-c", "-vet=off", "-overlay", t.overlay, "-o", b.file, pkg).Run(); err != nil {
		return nil, fmt.Errorf("build the tests of %s: %w", pkg, err)
	}
	started := time.Now()
	if output, err := b.run(time.Hour, "MUTANT_MARKS="+b.marks); err != nil {
		return nil, fmt.Errorf("the tests of %s fail without a mutant: %w\n%s", pkg, err, output)
	}
	b.duration = time.Since(started)
	t.built[pkg] = b
	return b, nil
}

// run runs the quick tests.
func (b *testBinary) run(timeout time.Duration, variable string) ([]byte, error) {
	cmd := exec.Command(b.file, "-test.short", "-test.failfast", "-test.timeout="+timeout.String())
	cmd.Dir = b.pkg
	cmd.Env = append(os.Environ(), "SKIP_INTEGRATION=1", variable)
	return cmd.CombinedOutput()
}
