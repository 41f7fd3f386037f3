// Mutate removes clauses from a sample of conditions, one at a time, and reports which removals no test notices.
// It runs the tests that `make test-changed` would run for that file. The source stays as it is, because the builds use an overlay.
//
// Gremlins runs either one package's tests or all of the module's, and links them again for each mutant. Here the golden cases count
// too, and each test binary is built once.
//
//	go run ./.ci/mutate [-n 20] [-seed 1] [-only FILE:LINE,...] PACKAGES
package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	count := flag.Int("n", 20, "the number of mutants")
	seed := flag.Uint64("seed", 1, "selects the sample")
	only := flag.String("only", "", "take the clauses of these lines instead of a sample: FILE:LINE,...")
	flag.Parse()
	sites, packageNames, err := findSites(flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	sample := choose(sites, *count, *seed, *only)
	if len(sample) == 0 {
		log.Fatal("no condition is selected; check the packages and -only")
	}
	fmt.Printf("%d of %d clauses\n", len(sample), len(sites))
	if err := run(sample, packageNames); err != nil {
		log.Fatal(err)
	}
}

func goCommand(args ...string) *exec.Cmd {
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), args...)
	cmd.Stderr = os.Stderr
	return cmd
}

// findSites returns the sites of the packages, and the package names by directory. Paths are relative to the module's root.
func findSites(patterns []string) (sites []site, packageNames map[string]string, err error) {
	const format = `{{$dir := slice .Dir (len .Module.Dir)}}{{range .GoFiles}}.{{$dir}}/{{.}} {{end}}`
	listed, err := goCommand(append([]string{"list", "-f", format}, patterns...)...).Output()
	if err != nil {
		return nil, nil, err
	}
	packageNames = map[string]string{}
	for name := range strings.FieldsSeq(string(listed)) {
		name = filepath.Clean(name)
		if isTestSupport(name) {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			return nil, nil, err
		}
		packageName, found, err := sitesOf(name, source)
		if err != nil {
			return nil, nil, err
		}
		if len(found) > 0 {
			packageNames[filepath.Dir(name)] = packageName
			sites = append(sites, found...)
		}
	}
	return sites, packageNames, nil
}

// isTestSupport reports whether a file belongs to a package of fixtures. routetest is the command `chancery test`.
func isTestSupport(file string) bool {
	dir := filepath.Dir(file)
	isFixture := strings.HasSuffix(dir, "test") && filepath.Base(dir) != "routetest"
	return isFixture || strings.Contains(dir, "/dev/")
}

func choose(sites []site, count int, seed uint64, only string) (sample []site) {
	if only != "" {
		lines := strings.Split(only, ",")
		return slices.DeleteFunc(slices.Clone(sites), func(s site) bool { return !slices.Contains(lines, s.position()) })
	}
	indexes := rand.New(rand.NewPCG(seed, 0)).Perm(len(sites))[:min(count, len(sites))]
	slices.Sort(indexes)
	for _, i := range indexes {
		sample = append(sample, sites[i])
	}
	return sample
}

// writeOverlay writes the instrumented files into dir, and returns the file for go's -overlay flag.
func writeOverlay(dir string, sample []site, packageNames map[string]string) (string, error) {
	files := map[string][]byte{}
	for _, s := range sample {
		source, err := os.ReadFile(s.file)
		if err != nil {
			return "", err
		}
		files[s.file] = instrument(s.file, source, sample)
		files[filepath.Join(filepath.Dir(s.file), "mutantswitch.go")] = fmt.Appendf(nil, switchSource, packageNames[filepath.Dir(s.file)])
	}
	replacements := map[string]string{}
	for name, content := range files {
		replacements[name] = filepath.Join(dir, strings.ReplaceAll(name, "/", "%"))
		if err := os.WriteFile(replacements[name], content, 0o600); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, overlay, 0o600)
}

func run(sample []site, packageNames map[string]string) error {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := writeOverlay(dir, sample, packageNames)
	if err != nil {
		return err
	}
	tests := &testBinaries{dir: dir, overlay: overlay, built: map[string]*testBinary{}}
	caught := 0
	for id, s := range sample {
		result, err := tests.try(id, s)
		if err != nil {
			return err
		}
		if result.caughtBy != "" {
			caught++
		}
		fmt.Printf("%s: %.100s -> %t: %s\n", s.position(), s.text, s.forced, result)
	}
	fmt.Printf("%d of %d mutants are caught\n", caught, len(sample))
	return nil
}
