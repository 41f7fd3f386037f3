package routetest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// Read returns the tests in files and directories. Each path must have a test.
func Read(paths []string) (tests []Test, err error) {
	byFile := map[string][]Test{}
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		names := []string{path}
		if info.IsDir() {
			names = files.List(names)
		}
		count := 0
		for _, name := range names {
			if _, done := byFile[name]; !done {
				if byFile[name], err = readFile(name, info.IsDir()); err != nil {
					return nil, err
				}
				tests = append(tests, byFile[name]...)
			}
			count += len(byFile[name])
		}
		if count == 0 {
			return nil, fmt.Errorf("there are no tests in %s", path)
		}
	}
	return tests, nil
}

// readFile decodes each YAML document of a file. A directory can hold manifests in addition to its tests.
func readFile(name string, skipManifests bool) (tests []Test, err error) {
	text, err := readWithinLimits(name)
	if err != nil {
		return nil, err
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
			return tests, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		root := doc.Content[0]
		isSkipped := skipManifests && member(root, "kind") != nil && member(root, "tests") == nil
		if isNull(root) || isSkipped {
			continue
		}
		if problem := checkNode(root, Schema(), ""); problem != nil {
			return nil, fmt.Errorf("%s:%d: %s", name, problem.line, problem.message)
		}
		for _, node := range member(root, "tests").Content {
			test := Test{Position: snapshot.Position{File: name, Line: node.Line}}
			if err := test.decode(node); err != nil {
				return nil, fmt.Errorf("%s: %w", test.Position, err)
			}
			tests = append(tests, test)
		}
	}
}

// readWithinLimits returns the text of a file that is small enough for the YAML parser. The file can be a pipe.
func readWithinLimits(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, manifest.MaxFile+1))
	if err != nil {
		return nil, err
	}
	if len(text) > manifest.MaxFile {
		return nil, fmt.Errorf("%s is larger than %d MiB; split the file", name, manifest.MaxFile>>20)
	}
	if err := manifest.CheckEntries(text); err != nil {
		return nil, fmt.Errorf("%s: %w; split the file", name, err)
	}
	if err := manifest.CheckExpansion(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

func (t *Test) decode(node *yaml.Node) error {
	if err := node.Decode(t); err != nil {
		return err
	}
	t.Name = cmp.Or(t.Name, t.Request.method()+" "+t.Request.URL)
	_, err := t.Request.Parse()
	return cmp.Or(err, t.Expect.validate())
}

// ParseIdentity decodes the value of a test's "as", given as YAML or JSON.
func ParseIdentity(text string) (*Identity, error) {
	const example = "write '{}', or a value such as '{claims: {groups: [admins]}}'"
	var doc yaml.Node
	err := cmp.Or(manifest.CheckExpansion([]byte(text)), yaml.Unmarshal([]byte(text), &doc))
	if err != nil || len(doc.Content) == 0 {
		return nil, errors.New("the value is not valid YAML; " + example)
	}
	s := Schema()["properties"].(schema.Schema)["tests"].(schema.Schema)["items"].(schema.Schema)
	for _, name := range []string{"request", "as"} {
		s = s["properties"].(schema.Schema)[name].(schema.Schema)
	}
	if problem := checkNode(doc.Content[0], s, "as"); problem != nil {
		return nil, errors.New(problem.message + "; " + example)
	}
	identity := &Identity{}
	return identity, doc.Decode(identity)
}

// fileError is an error at a line of a test file.
type fileError struct {
	line    int
	message string
}

// checkNode compares YAML with a part of Schema. Unlike a validator for JSON, it knows the line of each error.
func checkNode(node *yaml.Node, s schema.Schema, path string) *fileError {
	node = withoutAlias(node)
	wrong := func(text string) *fileError { return &fileError{node.Line, cmp.Or(path, "the file") + " " + text} }
	switch kind := s["type"]; {
	case kind == nil: // a claim
		return nil
	case isNull(node):
		return wrong("is empty")
	case kind == "object" && node.Kind != yaml.MappingNode:
		return wrong("must be a mapping of keys to values")
	case kind == "object":
		return checkMembers(node, s, path)
	case kind == "array" && node.Kind != yaml.SequenceNode:
		return wrong("must be a list")
	case kind == "array":
		for i, item := range node.Content {
			if problem := checkNode(item, s["items"].(schema.Schema), fmt.Sprintf("%s[%d]", path, i)); problem != nil {
				return problem
			}
		}
		return nil
	}
	if text := scalarProblem(node, s); text != "" {
		return wrong(text)
	}
	return nil
}

func scalarProblem(node *yaml.Node, s schema.Schema) string {
	number, err := strconv.ParseFloat(node.Value, 64)
	isStatus := node.Tag == "!!int" && number >= minStatus && number <= maxStatus
	isPercentage := err == nil && node.Tag != "!!str" && number >= 0 && number <= 100
	allowed, _ := s["enum"].([]any)
	switch kind := s["type"]; {
	case node.Kind != yaml.ScalarNode:
		return "must be a single value"
	case kind == "integer" && !isStatus:
		return "must be an HTTP status, such as 403"
	case kind == "number" && !isPercentage:
		return "must be a percentage from 0 to 100"
	case kind == "string" && node.Value == "":
		return "is empty"
	case allowed != nil && !slices.Contains(allowed, any(node.Value)):
		return fmt.Sprintf("must be one of %s", flowYAML(allowed))
	}
	return ""
}

func checkMembers(node *yaml.Node, s schema.Schema, path string) *fileError {
	var members map[string]yaml.Node
	if err := node.Decode(&members); err != nil { // This also resolves merge keys.
		return &fileError{node.Line, strings.Join(strings.Fields(err.Error()), " ")}
	}
	properties, _ := s["properties"].(schema.Schema)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		value, at := members[name], strings.TrimPrefix(path+"."+name, ".")
		field, known := properties[name].(schema.Schema)
		if !known {
			field, known = s["additionalProperties"].(schema.Schema)
		}
		if !known {
			keys := slices.Sorted(maps.Keys(properties))
			help := cmp.Or(api.DidYouMean(name, keys), "the keys are "+strings.Join(keys, ", "))
			return &fileError{value.Line, fmt.Sprintf("unknown key %s; %s", at, help)}
		}
		if problem := checkNode(&value, field, at); problem != nil {
			return problem
		}
	}
	required, _ := s["required"].([]string)
	for _, name := range required {
		if _, found := members[name]; !found {
			return &fileError{node.Line, strings.TrimPrefix(path+"."+name, ".") + " is missing"}
		}
	}
	return nil
}

func withoutAlias(node *yaml.Node) *yaml.Node { return cmp.Or(node.Alias, node) }

func isNull(node *yaml.Node) bool { return node.Tag == "!!null" }

// member returns the value of a key, or nil.
func member(node *yaml.Node, key string) *yaml.Node {
	var members map[string]yaml.Node
	_ = node.Decode(&members) // checkNode reports the error
	if value, found := members[key]; found {
		return withoutAlias(&value)
	}
	return nil
}

// flowYAML writes a value on one line, with the keys and the order of its JSON form.
func flowYAML(value any) string {
	text, _ := json.Marshal(value) // Request.Parse has checked the claims
	var doc yaml.Node
	_ = yaml.Unmarshal(text, &doc)
	unquote(&doc)
	text, _ = yaml.Marshal(&doc)
	return strings.TrimSpace(string(text))
}

// unquote lets the encoder decide which strings need quotes.
func unquote(node *yaml.Node) {
	if node.Kind == yaml.ScalarNode && !strings.ContainsAny(node.Value, ":\n") {
		node.Style = 0
	}
	for _, child := range node.Content {
		unquote(child)
	}
}
