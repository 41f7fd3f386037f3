package settings

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// byLibraries are variables that our libraries and the system read for us.
var byLibraries = []string{"KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT", "HOME", "HOSTNAME", "PATH"}

// chanceryOnly are the variables that only Chancery reads, in addition to CHANCERY_*.
var chanceryOnly = []string{"POD_IPS", "NO_COLOR", "TERM", "GOGC", "GOMEMLIMIT", "CLUSTER_ANY_RANGE"}

// inSource returns the environment variables that the source code reads.
func inSource(t *testing.T) map[string]bool {
	t.Helper()
	read := map[string]bool{}
	call := regexp.MustCompile(`os\.(?:Getenv|LookupEnv)\("([A-Za-z_]+)"`)
	root := filepath.Join("..", "..", "..")
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			if name := d.Name(); strings.HasPrefix(name, ".") && path != root || strings.HasSuffix(name, "test") || name == "testenv" {
				return filepath.SkipDir // test helpers are not part of the program
			}
			return nil
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range call.FindAllStringSubmatch(string(text), -1) {
			read[m[1]] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// documented returns the variables in the table of docs/guides/emissary-migration.md, with their support status.
func documented(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/guides/emissary-migration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(text), "\n## Environment variables\n")
	if !found {
		t.Fatal("docs/guides/emissary-migration.md has no section on environment variables")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	all := map[string]string{}
	name := regexp.MustCompile("`([A-Za-z_]+)`")
	for _, line := range strings.Split(section, "\n") {
		cells := strings.Split(line, "|")
		if len(cells) < 4 {
			continue
		}
		support, note := strings.TrimSpace(cells[2]), strings.TrimSpace(cells[3])
		for _, m := range name.FindAllStringSubmatch(cells[1], -1) {
			if all[m[1]] != "" {
				t.Errorf("%s appears twice", m[1])
			}
			all[m[1]] = support
			if !slices.Contains([]string{"same", "better", "not"}, support) {
				t.Errorf("%s: %q is not a valid support status", m[1], support)
			}
			if support != "same" && note == "" {
				t.Errorf("%s: %s, without a reason", m[1], support)
			}
		}
	}
	return all
}

func TestVariablesAreDocumented(t *testing.T) {
	read := inSource(t)
	for _, d := range definitions {
		for _, e := range d.Environment {
			read[e.Name] = true
		}
	}
	if len(read) < 20 {
		t.Fatalf("only %d variables are found in the sources", len(read))
	}
	docs := documented(t)
	for name := range read {
		if strings.HasPrefix(name, "CHANCERY_") || slices.Contains(chanceryOnly, name) {
			continue
		}
		if support := docs[name]; support != "same" && support != "better" {
			t.Errorf("%s is read, and docs/guides/emissary-migration.md lists it as %q", name, support)
		}
	}
	for name := range withoutEffect {
		if docs[name] != "not" {
			t.Errorf("%s has no effect, and docs/guides/emissary-migration.md lists it as %q", name, docs[name])
		}
		if read[name] {
			t.Errorf("%s is read, but is reported to have no effect", name)
		}
	}
	for name, support := range docs {
		isRead := read[name] || slices.Contains(byLibraries, name)
		switch {
		case support == "not" && isRead:
			t.Errorf("docs/guides/emissary-migration.md states that %s has no effect, and it is read", name)
		case support == "not" && strings.HasPrefix(name, "AMBASSADOR_") && withoutEffect[name] == "":
			t.Errorf("no message for %s explains why it has no effect", name)
		case support != "not" && !isRead:
			t.Errorf("docs/guides/emissary-migration.md has %q for %s, which is never read", support, name)
		}
	}
}
