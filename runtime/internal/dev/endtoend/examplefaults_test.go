package endtoend

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// This file derives mistakes from the objects of the manual's examples.

type mistakeKind string

const (
	deletedObject  mistakeKind = "deleted"
	misspelledName mistakeKind = "misspelled"
	wrongValue     mistakeKind = "wrong value"
	wrongType      mistakeKind = "wrong type"
	noValue        mistakeKind = "no value"
	wrongSyntax    mistakeKind = "syntax error"
)

// mistake is an edit that was meant to give one object of an example.
type mistake struct {
	object snapshot.Ref
	kind   mistakeKind
	field  string
	// added is the guard that the edit adds, or "" if the previous version is the intended one.
	added            string
	previous, broken string
}

func (m mistake) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%s %s %s, adding %s", m.object, m.field, m.kind, m.added), ", adding ")
}

// exampleObject is one document. In its tree, the YAML files of a ConfigMap are mappings too.
type exampleObject struct {
	t    *testing.T
	ref  snapshot.Ref
	text string
}

func (o exampleObject) parse(text string) (tree map[string]any) {
	if err := yaml.Unmarshal([]byte(text), &tree); err != nil {
		o.t.Fatal(err)
	}
	return tree
}

func (o exampleObject) tree() map[string]any {
	tree := o.parse(o.text)
	data, _ := tree["data"].(map[string]any)
	for key, text := range data {
		if strings.HasSuffix(key, ".yaml") {
			data[key] = o.parse(text.(string))
		}
	}
	return tree
}

// unparsable is a value that format turns into a syntax error.
const unparsable = "UNPARSABLE"

func (o exampleObject) format(tree map[string]any) string {
	data, _ := tree["data"].(map[string]any)
	for key, value := range data {
		if file, ok := value.(map[string]any); ok {
			data[key] = o.format(file)
		}
	}
	text, err := yaml.Marshal(tree)
	if err != nil {
		o.t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), unparsable, `"open`)
}

// visitFields calls visit for each entry of each mapping, after those below it.
func visitFields(path string, value any, visit func(path string, parent map[string]any, key string)) {
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			field := strings.TrimPrefix(path+"."+key, ".")
			visitFields(field, value[key], visit)
			visit(field, value, key)
		}
	case []any:
		for i, item := range value {
			visitFields(fmt.Sprintf("%s[%d]", path, i), item, visit)
		}
	}
}

func (o exampleObject) edited(field string, change func(parent map[string]any, key string)) string {
	tree := o.tree()
	visitFields("", tree, func(path string, parent map[string]any, key string) {
		if path == field {
			change(parent, key)
		}
	})
	return o.format(tree)
}

// spoiled changes a scalar, or the first item of a list. It returns nil for a mapping.
func spoiled(value any) any {
	switch value := value.(type) {
	case map[string]any:
		return nil
	case []any:
		if len(value) == 0 || spoiled(value[0]) == nil {
			return nil
		}
		return append([]any{spoiled(value[0])}, value[1:]...)
	case float64:
		return json.Number("-1")
	}
	return "%( x"
}

const clientFile = "data." + api.KeyClientSettings

var (
	// Another name or kind would make another object.
	contentField       = regexp.MustCompile(`^(spec|data|stringData|metadata\.annotations)\.`)
	clientSettingField = regexp.MustCompile(`^` + clientFile + `\.((ports|listeners)\.[^.]+\.)?\w+$`)
)

// hasOwnSchema reports whether Chancery defines the meaning of a null in the field.
func (o exampleObject) hasOwnSchema(field string) bool {
	isOwnSpec := strings.Contains(o.text, "apiVersion: chancery.dev/") && !strings.HasPrefix(field, "spec.parameters")
	return isOwnSpec || strings.Contains(field, ".yaml.")
}

func (o exampleObject) mistakes() []mistake {
	all := []mistake{{object: o.ref, kind: deletedObject, previous: o.text}}
	visitFields("", o.tree(), func(field string, parent map[string]any, key string) {
		if !contentField.MatchString(field) {
			return
		}
		replace := func(kind mistakeKind, name string, value any) {
			all = append(all, mistake{object: o.ref, kind: kind, field: field, previous: o.text, broken: o.edited(field, func(parent map[string]any, _ string) {
				delete(parent, key)
				parent[name] = value
			})})
		}
		replace(misspelledName, key+"x", parent[key])
		replace(wrongType, key, []any{[]any{7}})
		if o.hasOwnSchema(field) {
			replace(noValue, key, nil)
		}
		if value := spoiled(parent[key]); value != nil {
			replace(wrongValue, key, value)
			replace(wrongSyntax, key, unparsable)
		}
		isGuard := o.ref.Kind == "RoutePolicy" && slices.Contains(routepolicy.GuardNames(), strings.TrimPrefix(field, "spec."))
		if isGuard {
			all = append(all, o.additions(field, "spec", "timeouts", map[string]any{"request": "90 s"})...)
		} else if clientSettingField.MatchString(field) {
			all = append(all, o.additions(field, clientFile, "idleTimeout", "90 s")...)
		}
	})
	return all
}

// additions returns the edits that add a guard, and also have an error in a timeout of the section.
func (o exampleObject) additions(guard, section, timeout string, invalid any) (all []mistake) {
	previous := o.edited(guard, func(parent map[string]any, key string) { delete(parent, key) })
	add := func(kind mistakeKind, name string, value any) {
		broken := o.edited(section, func(parent map[string]any, key string) { parent[key].(map[string]any)[name] = value })
		all = append(all, mistake{o.ref, kind, section + "." + timeout, guard, previous, broken})
	}
	add(wrongValue, timeout, invalid)
	add(misspelledName, timeout+"x", invalid)
	add(wrongSyntax, timeout, unparsable)
	return all
}
