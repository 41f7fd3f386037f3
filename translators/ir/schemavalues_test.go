package ir

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"

	"github.com/invopop/jsonschema"
)

// withConstants lists the constants of each string type in its schema, from which docs/reference/ir.md takes them. They are examples and not
// an enum, because a later version may add values.
func withConstants(t *testing.T) func(reflect.Type) *jsonschema.Schema {
	constant := regexp.MustCompile(`(?m)^\t[A-Z]\w* +([A-Z]\w*) += "([^"]+)"`)
	values := map[string][]any{}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range constant.FindAllStringSubmatch(string(source), -1) {
			values[m[1]] = append(values[m[1]], m[2])
		}
	}
	return func(of reflect.Type) *jsonschema.Schema {
		if values[of.Name()] == nil {
			return nil
		}
		return &jsonschema.Schema{Type: "string", Examples: values[of.Name()]}
	}
}
