package runtime_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestStabilityPageNamesExistingTests(t *testing.T) {
	t.Parallel()
	files := textFiles(t, os.DirFS(".."))
	_, checks, _ := strings.Cut(string(files[".github/CONTRIBUTING.md"]), "\n## Checks of stability\n")
	missing := regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(checks, -1)
	if len(missing) == 0 {
		t.Fatal("the page names no test")
	}
	for name, content := range files {
		if strings.HasSuffix(name, "_test.go") {
			missing = slices.DeleteFunc(missing, func(test string) bool { return bytes.Contains(content, []byte("\nfunc "+test+"(")) })
		}
	}
	if len(missing) > 0 {
		t.Errorf(".github/CONTRIBUTING.md names %q, which do not exist", missing)
	}
}

// TestReleasedNamesRemain compares the files that list the interfaces with those of the previous release. TestReferencePages and
// TestSchema compare the generated ones with the program.
func TestReleasedNamesRemain(t *testing.T) {
	t.Parallel()
	release := previousRelease(t)
	for _, c := range []struct {
		file  string
		names func(t *testing.T, text string) []string
		// example shows that names still understands the file.
		example string
	}{
		{"runtime/deploy/chart/definitions/own.yaml", crdFields, "RoutePolicy/v1alpha1.spec.ipAllow: array"},
		{"runtime/deploy/crds.yaml", crdFields, "Mapping/v2.spec.prefix: string"},
		{"runtime/deploy/chart/values.schema.json", schemaFields, ".mode: split"},
		{"translators/ir/schema.json", schemaFields, ".APIKey.clientHeader: string"},
		{"docs/reference/cli.md", commandsAndFlags, "chancery check --cluster"},
		{"docs/reference/settings.md", settingsAndVariables, "`namespace` `AMBASSADOR_NAMESPACE`"},
		{"docs/reference/metrics.md", metricsAndLabels, "`chancery_build_info` `version`"},
		{"docs/reference/rego.md", regoNames, "input.route: `match.type` `exact`"},
		{"docs/reference/diagnostic-codes.md", diagnosticCodes, "CH-API-001"},
	} {
		t.Run(c.file, func(t *testing.T) {
			old, err := exec.Command("git", "show", release+":"+c.file).Output()
			if err != nil {
				testenv.Missing(t, fmt.Sprintf("cannot read commit %s (%v); in a shallow clone, run git fetch --unshallow", release, err))
			}
			released := c.names(t, string(old))
			if !slices.Contains(released, c.example) {
				t.Fatalf("%q is not among the %d released names", c.example, len(released))
			}
			current := c.names(t, readRepositoryFile(t, c.file))
			slices.Sort(current)
			for _, name := range released {
				if _, found := slices.BinarySearch(current, name); !found {
					t.Errorf("%s was in release %s, and must keep working", name, release)
				}
			}
		})
	}
}

// previousRelease returns the commit that `make apidiff` compares with.
func previousRelease(t *testing.T) string {
	match := regexp.MustCompile(`(?m)^LAST_RELEASE := (\w+)$`).FindStringSubmatch(readRepositoryFile(t, ".ci/checks.mk"))
	if match == nil {
		t.Fatal(".ci/checks.mk has no LAST_RELEASE")
	}
	return match[1]
}

func readRepositoryFile(t *testing.T, name string) string {
	text, err := os.ReadFile("../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func crdFields(t *testing.T, text string) (names []string) {
	for document := range strings.SplitSeq(text, "\n---\n") {
		var crd struct {
			Spec struct {
				Names    struct{ Kind string }
				Versions []struct {
					Name   string
					Served bool
					Schema struct{ OpenAPIV3Schema any }
				}
			}
		}
		if err := yaml.Unmarshal([]byte(document), &crd); err != nil {
			t.Fatal(err)
		}
		for _, version := range crd.Spec.Versions {
			if version.Served {
				names = append(names, fieldsBelow(crd.Spec.Names.Kind+"/"+version.Name, version.Schema.OpenAPIV3Schema)...)
			}
		}
	}
	return names
}

func schemaFields(t *testing.T, text string) []string {
	var schema any
	if err := yaml.Unmarshal([]byte(text), &schema); err != nil {
		t.Fatal(err)
	}
	return fieldsBelow("", schema)
}

// fieldsBelow returns the path of each field of a JSON Schema, and "PATH: X" for each of its types and allowed values.
func fieldsBelow(path string, node any) []string {
	schema, isObject := node.(map[string]any)
	if !isObject {
		return nil
	}
	names := []string{path}
	for keyword, value := range schema {
		switch keyword {
		case "type", "enum":
			choices, isList := value.([]any)
			if !isList {
				choices = []any{value}
			}
			for _, choice := range choices {
				names = append(names, fmt.Sprint(path, ": ", choice))
			}
		case "items", "additionalProperties":
			names = append(names, fieldsBelow(path+"[]", value)...)
		case "properties", "$defs":
			for name, field := range value.(map[string]any) {
				names = append(names, fieldsBelow(path+"."+name, field)...)
			}
		}
	}
	return names
}

func commandsAndFlags(_ *testing.T, page string) (names []string) {
	// A command has its own flags in a table, and the shared ones in a line.
	rows := regexp.MustCompile("(?m)^\\| `-[^|]*")
	line := regexp.MustCompile(`(?m)^\[Input flags\].*`)
	flag := regexp.MustCompile(`--[\w-]+`)
	inTables := func(text string) []string {
		return flag.FindAllString(strings.Join(rows.FindAllString(text, -1), " "), -1)
	}
	sections := strings.Split(page, "\n## chancery ")
	for _, section := range sections[1:] {
		command, body, _ := strings.Cut(section, "\n")
		names = append(names, "chancery "+command)
		shared := flag.FindAllString(line.FindString(body), -1)
		if strings.Contains(line.FindString(body), ": all") {
			excepted := shared
			shared = slices.DeleteFunc(inTables(sections[0]), func(name string) bool { return slices.Contains(excepted, name) })
		}
		for _, name := range append(inTables(body), shared...) {
			names = append(names, "chancery "+command+" "+name)
		}
	}
	return names
}

func settingsAndVariables(_ *testing.T, page string) []string { return tableNames(page, 4) }

func metricsAndLabels(_ *testing.T, page string) []string { return tableNames(page, 1) }

// regoNames returns the fields with their allowed values, and the built-in functions.
func regoNames(_ *testing.T, page string) (names []string) {
	for _, section := range strings.Split(page, "\n## ")[1:] {
		heading, body, _ := strings.Cut(section, "\n")
		if heading == "Common fields" { // It is a selection from the other sections.
			continue
		}
		for _, name := range tableNames(body, 1) {
			names = append(names, heading+": "+name)
		}
	}
	return names
}

func diagnosticCodes(_ *testing.T, page string) (codes []string) {
	for _, section := range strings.Split(page, "\n### ")[1:] {
		code, _, _ := strings.Cut(section, ":")
		codes = append(codes, code)
	}
	return codes
}

var codeSpan = regexp.MustCompile("`[^`]+`")

// tableNames returns the first cell of each table row, alone and with each code span of another column.
func tableNames(text string, column int) (names []string) {
	for line := range strings.Lines(text) {
		row, isRow := strings.CutPrefix(line, "| ")
		cells := strings.Split(row, " | ")
		if !isRow || len(cells) <= column {
			continue
		}
		names = append(names, cells[0])
		for _, span := range codeSpan.FindAllString(cells[column], -1) {
			names = append(names, cells[0]+" "+span)
		}
	}
	return names
}
